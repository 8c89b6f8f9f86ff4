internal import Glibc
internal import GrapevineCommandLine

/// Sends a command's request to the local node's control socket, and reads the replies.
struct ControlClient: PageSource {
  /// The node isn't running or is at its client limit, so a retry may succeed.
  struct Unavailable: Error, CustomStringConvertible {
    let description: String
  }

  let path: String
  let style: ControlLine.Style
  /// How long the node may take to accept a request, and to answer a quick one.
  let timeout: Duration
  /// Receives the number of remote members, which the node reports to a watcher.
  var recordMembers: @Sendable (Int) -> Void = { _ in }

  var displayName: String { "\(Argument(path))" }

  func request(_ path: String) throws -> (code: Int, body: ArraySlice<UInt8>) {
    var body: [UInt8] = []
    let code = try run(.page(path: path)) { body = $0 }
    return (Int(code), body[...])
  }

  /// Sends a request, passes each piece of output to `receive`, and returns the exit status.
  func run(_ request: Request, receive: ([UInt8]) throws -> Void = QueryOutput.standard.write)
    throws -> CInt
  {
    // The node may wait that long for its join, and then for the members.
    var limit: Duration? = request.clusterTimeout.map { $0 * 2 + .seconds(1) } ?? timeout
    if case .map(let request) = request, request.action == .watch { limit = nil }
    if request == .leave {
      // Make sure that the node runs, because a leave can take much longer than the timeout.
      _ = try self.request("/live")
      limit = nil
    }
    return try readReplies(on: send(request.controlLine), timeout: limit, receive: receive)
  }

  /// Sends a request with the style as its first word, and returns its connection.
  func send(_ request: ControlLine) throws -> File {
    let socket = try connect()
    let line = ControlLine(request.verb, [Argument(style.rawValue)] + request.words)
    // After any other error, the node's reply says why it has stopped reading.
    guard socket.write(Array(line.text.utf8)) != EAGAIN else { throw silence(timeout) }
    return socket
  }

  /// Returns the exit status; `timeout` limits the node's silence.
  func readReplies(on socket: File, timeout: Duration?, receive: ([UInt8]) throws -> Void) throws
    -> CInt
  {
    var (input, output): (InputLines, [UInt8]) = (InputLines(), [])
    while File.wait(for: POLLIN, on: socket.descriptor, atMost: timeout) {
      guard let bytes = socket.read() else {
        throw Unavailable(description: "the node at \(displayName) closed the connection")
      }
      for line in input.consume(bytes) {
        let reply = ControlLine(line)
        let word = reply?.words[0].bytes ?? []
        var text: String { String(decoding: word, as: UTF8.self) }
        switch reply?.verb {
        case .part: output += word
        case .output: try receive(exchange(&output, with: []) + word)
        case .diagnostic: Diagnostics.relay(text)
        case .members: recordMembers(Int(text) ?? 0)
        case .exit: return CInt(text) ?? 1
        default: throw error(in: line)
        }
      }
    }
    throw silence(timeout ?? self.timeout)
  }

  private func error(in line: InputLines.Line) -> any Error {
    guard case .complete(let bytes) = line,
      let reason = try? JSON(text: String(decoding: bytes, as: UTF8.self)).string("error")
    else { return CommandError("\(displayName) is no control socket of a Grapevine node") }
    return reason == ControlServer.fullText
      ? Unavailable(description: reason) : CommandError(reason)
  }

  private func silence(_ time: Duration) -> Unavailable {
    Unavailable(description: "the node at \(displayName) did not answer within \(time.text)")
  }

  private func connect() throws -> File {
    let socket = try UnixAddress.makeSocket()
    let time = Int(timeout.nanoseconds / 1_000)
    let limit = [timeval(tv_sec: time / 1_000_000, tv_usec: time % 1_000_000)]
    let size = socklen_t(MemoryLayout<timeval>.size)
    setsockopt(socket.descriptor, SOL_SOCKET, SO_SNDTIMEO, limit, size)
    switch UnixAddress(path: path).connect(socket) {
    case nil: return socket
    case ENOENT, ECONNREFUSED:
      let advice = "start one with grapevine node --control \(displayName)"
      throw Unavailable(description: "no node listens at \(displayName): \(advice)")
    case EAGAIN: throw silence(timeout)
    case EACCES:
      throw CommandError("permission denied: only the node's user may use \(displayName)")
    default: throw CommandError(action: "connect to", path: path)
    }
  }
}
