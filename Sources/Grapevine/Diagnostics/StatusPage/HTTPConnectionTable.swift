import GrapevineCore
import GrapevineTransport

/// Tracks the status page's open HTTP connections, and enforces its limits and throttling.
///
/// Each connection carries one request.
struct HTTPConnectionTable {
  /// One HTTP connection, with the state of its single request and response.
  private final class HTTPExchange {
    enum Stage {
      case reading
      case waiting(HTTPRequest)
      case writing
      /// Waiting for the client to close; closing first could cause a reset and lose the response.
      case closing
    }

    let id: UInt64
    let connection: StreamConnection
    let host: Endpoint
    let registration: RegistrationID
    let deadline: Instant
    var stage = Stage.reading
    /// The bytes received from the client.
    var bytes: [UInt8] = []
    /// The size of the response while it is being written, and otherwise zero.
    var responseSize = 0

    init(
      _ id: UInt64,
      _ incoming: StatusServer.IncomingConnection,
      _ registrationID: RegistrationID,
      until: Instant
    ) {
      self.id = id
      connection = incoming.connection
      host = incoming.source.with(port: 0)
      registration = registrationID
      deadline = until
    }

    var request: HTTPRequest? { if case .waiting(let request) = stage { request } else { nil } }
    var isBeingServed: Bool { request != nil || responseSize > 0 }
  }

  private let page: Node.StatusPage
  private let isEncrypted: Bool
  private weak let node: Node?
  /// The open connections, oldest first.
  private var exchanges: [HTTPExchange] = []
  private var lastID: UInt64 = 0
  /// The earliest time at which the next waiting request may be answered.
  private var nextResponseAt = Instant.zero
  /// The host that was served last; other hosts go first.
  private var lastHost: Endpoint?

  /// The delay after each response, as a multiple of the time spent producing that response.
  ///
  /// This limits the server to a quarter of one core.
  private static var throttleFactor: Int { 3 }

  init(_ page: Node.StatusPage, isEncrypted: Bool, node: Node) {
    self.page = page
    self.isEncrypted = isEncrypted
    self.node = node
  }

  var nextDeadline: Instant {
    min(
      exchanges.first?.deadline ?? .never,
      exchanges.contains { $0.request != nil } ? nextResponseAt : .never
    )
  }
}

// MARK: Inputs

extension HTTPConnectionTable {
  mutating func add(
    _ incoming: StatusServer.IncomingConnection,
    for client: ClientID,
    in context: EventLoop.Context
  ) {
    if exchanges.count >= page.connectionLimit, let exchange = evictionCandidate {
      close(exchange, in: context)
    }
    lastID += 1
    guard let id = try? context.register(incoming.connection, .readable, as: lastID, for: client)
    else { return }
    // Limit the send buffer, or the kernel would buffer megabytes for a client that never reads.
    incoming.connection.limitSending(bufferSize: 131_072, stallLimit: page.timeout)
    let exchange = HTTPExchange(lastID, incoming, id, until: MonotonicClock.now() + page.timeout)
    exchanges.append(exchange)
    receive(incoming.bytes, from: exchange, in: context)
  }

  mutating func handle(_ id: UInt64, in context: EventLoop.Context) {
    guard let exchange = exchanges.first(where: { $0.id == id }) else { return }
    switch exchange.stage {
    case .writing: write(to: exchange, in: context)
    // A waiting connection has no interest registered, so any event is an error.
    case .waiting: close(exchange, in: context)
    case .reading, .closing:
      let buffer = UnsafeMutableBufferPointer(rebasing: context.streamBuffer[..<4_096])
      switch try? exchange.connection.read(into: buffer) {
      case .wouldBlock?: break
      case .bytes(let count)?: receive(buffer[..<count], from: exchange, in: context)
      case .ended?, nil: close(exchange, in: context)
      }
    }
  }

  /// Closes the connections that have timed out, and answers at most one waiting request.
  mutating func advance(in context: EventLoop.Context) {
    let start = MonotonicClock.now()
    for exchange in exchanges where exchange.deadline <= start { close(exchange, in: context) }
    let waiting = exchanges.filter { $0.request != nil }
    guard start >= nextResponseAt,
      let exchange = waiting.first(where: { $0.host != lastHost }) ?? waiting.first,
      let request = exchange.request
    else { return }
    send(response(to: request), for: request, to: exchange, in: context)
    lastHost = exchange.host
    let end = MonotonicClock.now()
    // Cap the delay, since the measured time is inflated if the process was paused meanwhile.
    nextResponseAt = end.advanced(by: min(Self.throttleFactor * end.since(start), .seconds(1)))
  }

  mutating func closeAll(in context: EventLoop.Context) {
    for exchange in exchanges { close(exchange, in: context) }
  }
}

// MARK: Requests and responses

extension HTTPConnectionTable {
  private mutating func receive(
    _ bytes: some Sequence<UInt8>,
    from exchange: HTTPExchange,
    in context: EventLoop.Context
  ) {
    let start = exchange.bytes.count
    exchange.bytes += bytes
    guard case .reading = exchange.stage else {
      if exchange.bytes.count > page.requestSizeLimit { close(exchange, in: context) }
      return
    }
    do throws(HTTPResponse) {
      let end = HTTPRequest.endOfHeaders(in: exchange.bytes, from: start)
      guard end ?? exchange.bytes.count < page.requestSizeLimit else {
        throw .error(.tooLarge, "a request may have \(page.requestSizeLimit) bytes at most")
      }
      if let end {
        handleRequest(try HTTPRequest(exchange.bytes[..<end]), from: exchange, in: context)
      }
    } catch {
      send(error, for: nil, to: exchange, in: context)
    }
  }

  private mutating func handleRequest(
    _ request: HTTPRequest,
    from exchange: HTTPExchange,
    in context: EventLoop.Context
  ) {
    if let reason = page.denialReason(for: request, from: exchange.host, isEncrypted: isEncrypted) {
      send(.error(.forbidden, reason), for: request, to: exchange, in: context)
    } else if request.isProbe {
      send(response(to: request), for: request, to: exchange, in: context)
    } else {
      exchange.stage = .waiting(request)
      context.setInterest([], of: exchange.connection, exchange.registration)
    }
  }

  private func response(to request: HTTPRequest) -> HTTPResponse {
    node?.respond(to: request) ?? .error(.unavailable, "the node is closed")
  }

  private mutating func send(
    _ response: HTTPResponse,
    for request: HTTPRequest?,
    to exchange: HTTPExchange,
    in context: EventLoop.Context
  ) {
    exchange.connection.enqueue(response.head)
    if request?.wantsBody ?? true { exchange.connection.enqueue(response.body) }
    (exchange.stage, exchange.bytes, exchange.responseSize) = (
      .writing, [], exchange.connection.queuedByteCount
    )
    context.setInterest(.writable, of: exchange.connection, exchange.registration)
    write(to: exchange, in: context)
    while exchange.responseSize > 0,
      exchanges.reduce(0, { $0 + $1.responseSize }) > page.responseByteLimit,
      let oldest = exchanges.first(where: { $0.responseSize > 0 && $0 !== exchange })
    {
      close(oldest, in: context)
    }
  }

  private mutating func write(to exchange: HTTPExchange, in context: EventLoop.Context) {
    do {
      _ = try exchange.connection.flush()
      guard exchange.connection.queuedByteCount == 0 else { return }
      (exchange.stage, exchange.responseSize) = (.closing, 0)
      exchange.connection.discardQueue()
      try exchange.connection.shutdownSending()
      context.setInterest(.readable, of: exchange.connection, exchange.registration)
    } catch {
      close(exchange, in: context)
    }
  }

  private mutating func close(_ exchange: HTTPExchange, in context: EventLoop.Context) {
    if exchange.responseSize > 0 { exchange.connection.resetOnClose() }
    context.deregister(exchange.connection, exchange.registration)
    exchanges.removeAll { $0 === exchange }
  }

  /// The connection to evict: the oldest one from the host that has the most connections.
  ///
  /// That host's connections that aren't being served are evicted first.
  private var evictionCandidate: HTTPExchange? {
    let host = exchanges.map(\.host).mostFrequent
    return exchanges.first { $0.host == host && !$0.isBeingServed }
      ?? exchanges.first { $0.host == host }
  }
}
