internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// A blocking HTTP client for a node's status page, with a timeout on each request.
struct PageClient: PageSource {
  /// The maximum size of a response body in bytes; the member list needs about 1 KiB per member.
  var sizeLimit = 64 << 20
  private let addresses: [PeerAddress]
  private let timeout: Duration
  private let resolver = Resolver()

  /// Creates a client from an address as `--join` accepts it, such as a URL or `:PORT`.
  init(_ text: String, timeout: Duration) throws {
    do {
      addresses = try AddressArgument.candidates(AddressArgument.normalized(text))
        .compactMap { PeerAddress($0, defaultPort: AddressArgument.defaultPort) }
    } catch ValueProblem.reason(let problem) {
      throw UsageError("the address is “\(text)”: \(problem)")
    }
    self.timeout = timeout
  }
}

extension PageClient {
  /// The address to show in messages.
  var displayName: String {
    switch addresses[0] {
    case .endpoint(let endpoint): addresses.count > 1 ? ":\(endpoint.port)" : "\(endpoint)"
    case .host(let name, let port): "\(name):\(port)"
    }
  }

  /// Percent-encodes every byte of `text` for use in a URL.
  static func percentEncoded(_ text: String) -> String {
    text.utf8.map { "%\($0.hexadecimal)" }.joined()
  }
}

// MARK: HTTP
extension PageClient {
  private static let headSizeLimit = 8_192

  func request(_ path: String) throws -> (code: Int, body: ArraySlice<UInt8>) {
    let deadline = MachineClock.now + timeout
    let (connection, peer) = try connect(until: deadline)
    // Send the IP address as `Host`, because a node rejects unknown host names. Omit the IPv6 zone,
    // which has a meaning only on this machine.
    let host = peer.isIPv6 ? Endpoint(ipv6: peer.high, peer.low, port: peer.port) : peer
    let request = "GET \(path) HTTP/1.1\r\nHost: \(host)\r\nConnection: close\r\n\r\n"
    connection.enqueue(Array(request.utf8))
    // Ignore write errors: the read below reports a failed connection.
    while (try? connection.flush()) != nil, connection.queuedByteCount > 0 {
      try wait(for: POLLOUT, of: connection, until: deadline)
    }
    var (bytes, buffer) = ([UInt8](), [UInt8](repeating: 0, count: 65_536))
    while true {
      if let (code, body) = try parseHead(of: bytes), body.upperBound <= bytes.count {
        return (code, bytes[body])
      }
      try wait(for: POLLIN, of: connection, until: deadline)
      switch buffer.withUnsafeMutableBufferPointer({ try? connection.read(into: $0) }) {
      case .bytes(let count)?: bytes += buffer[..<count]
      case .wouldBlock?: break
      case .ended?, nil:
        guard bytes.isEmpty else { throw CommandError("the answer of \(displayName) broke off") }
        throw CommandError(
          "\(displayName) closed the connection without an answer: "
            + "if the node's status page is off, use --join, "
            + "or start it with --status-page local, or set configuration.statusPage"
        )
      }
    }
  }

  /// Parses the status code and the body's range; nil if the response head is still incomplete.
  private func parseHead(of bytes: [UInt8]) throws -> (code: Int, body: Range<Int>)? {
    guard zip(bytes, "HTTP/1.".utf8).allSatisfy({ $0 == $1 }) else { throw notGrapevineError }
    guard let end = bytes.prefix(Self.headSizeLimit).firstRange(of: "\r\n\r\n".utf8)?.upperBound
    else {
      guard bytes.count < Self.headSizeLimit else { throw notGrapevineError }
      return nil
    }
    let lines = String(decoding: bytes[..<end], as: UTF8.self).lowercased()
      .split(whereSeparator: \.isNewline).map { $0.split { $0 == " " || $0 == ":" } }
    let length = lines.first { $0.first == "content-length" }?.last
    guard let code = Int(lines[0].dropFirst().first ?? ""), let size = UInt(length ?? "") else {
      throw notGrapevineError
    }
    guard size <= sizeLimit else {
      throw CommandError(
        "the answer of \(displayName) has more than \(NumberText.bytes(sizeLimit))"
      )
    }
    return (code, end..<end + Int(size))
  }
}

// MARK: TCP
extension PageClient {
  /// Tries each address in order, giving each an equal share of the remaining time.
  private func connect(until deadline: Instant) throws -> (StreamConnection, Endpoint) {
    let endpoints = try addresses.flatMap(endpoints)
    var failure: (any Error)?
    for (index, endpoint) in endpoints.enumerated() {
      let share = deadline.duration(since: MachineClock.now) / (endpoints.count - index)
      do {
        let connection = try StreamConnection(connectingTo: endpoint)
        try wait(for: POLLOUT, of: connection, until: MachineClock.now + share)
        try connection.checkConnected()
        return (connection, endpoint)
      } catch let error as SystemError where error.code == ECONNREFUSED {
        let advice = "check the address, or start a node: grapevine node --bind :\(endpoint.port)"
        failure = CommandError("nothing listens at \(displayName): \(advice)")
      } catch let error as SystemError {
        failure = failure ?? CommandError("\(displayName) can't be reached: \(error)")
      } catch {
        failure = failure ?? error
      }
    }
    throw failure ?? timeoutError
  }

  private func endpoints(of address: PeerAddress) throws -> [Endpoint] {
    switch address {
    case .endpoint(let endpoint): return [endpoint]
    case .host(let name, let port):
      let found = Locked<Resolver.Answer?>(nil)
      resolver.resolve(name, port: port) { answer in found.withLockNotifying { $0 = answer } }
      guard let answer: Resolver.Answer = found.wait(atMost: timeout, until: { $0 }) else {
        throw ResolutionError(host: name, reason: .temporary)
      }
      return try answer.get()
    }
  }

  private func wait(for event: CInt, of connection: StreamConnection, until end: Instant) throws {
    var file = pollfd(fd: connection.rawDescriptor, events: Int16(event), revents: 0)
    while case let remaining = end.duration(since: MachineClock.now), remaining > .zero {
      if poll(&file, 1, CInt(remaining.milliseconds) + 1) > 0 { return }
    }
    throw timeoutError
  }

  private var timeoutError: CommandError {
    let advice = "check the address and firewalls, or raise --timeout"
    return CommandError("\(displayName) did not answer within \(timeout.text): \(advice)")
  }
}
