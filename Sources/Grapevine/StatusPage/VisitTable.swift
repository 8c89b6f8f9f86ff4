import GrapevineCore
import GrapevineTransport

/// The status page's open HTTP connections, one request each, with their limits and rate limiting.
struct VisitTable {
  /// One HTTP connection, with the state of its single request and response.
  private final class Visit {
    enum Stage {
      case reading
      case waiting(HTTPRequest)
      case writing
      /// Waiting for the client to close; closing first could cause a reset and lose the response.
      case closing
    }

    let number: UInt64
    let connection: StreamConnection
    let host: Endpoint
    let registration: RegistrationID
    let deadline: Instant
    var stage = Stage.reading
    /// The bytes received from the client.
    var bytes: [UInt8] = []
    /// The size of the response while it is being written, and otherwise zero.
    var responseSize = 0

    init(_ number: UInt64, _ arrival: StatusServer.Arrival, _ id: RegistrationID, until: Instant) {
      self.number = number
      connection = arrival.connection
      host = arrival.source.with(port: 0)
      registration = id
      deadline = until
    }

    var request: HTTPRequest? { if case .waiting(let request) = stage { request } else { nil } }
    var isServed: Bool { request != nil || responseSize > 0 }
  }

  private let page: Node.StatusPage
  private let isEncrypted: Bool
  private weak let node: Node?
  /// The open connections, oldest first.
  private var visits: [Visit] = []
  private var lastNumber: UInt64 = 0
  /// The earliest time at which the next waiting request may be answered.
  private var turnAt = Instant.zero
  /// The host that was served last; other hosts go first.
  private var lastHost: Endpoint?

  /// The delay after each response, as a multiple of the time it took to produce.
  ///
  /// This limits the server to a quarter of one core.
  private static var restFactor: UInt64 { 3 }

  init(_ page: Node.StatusPage, isEncrypted: Bool, node: Node) {
    self.page = page
    self.isEncrypted = isEncrypted
    self.node = node
  }

  var nextDeadline: Instant {
    min(visits.first?.deadline ?? .never, visits.contains { $0.request != nil } ? turnAt : .never)
  }
}

// MARK: Inputs

extension VisitTable {
  mutating func add(
    _ arrival: StatusServer.Arrival,
    for client: ClientID,
    in context: EventLoop.Context
  ) {
    if visits.count >= page.connectionLimit, let visit = leastDeserving {
      close(visit, in: context)
    }
    lastNumber += 1
    guard let id = try? context.register(arrival.connection, .readable, as: lastNumber, for: client)
    else { return }
    // Otherwise the kernel would buffer megabytes for a client that never reads.
    arrival.connection.limitSending(bufferSize: 131_072, stallLimit: page.timeout)
    let visit = Visit(lastNumber, arrival, id, until: MonotonicClock.now() + page.timeout)
    visits.append(visit)
    take(arrival.bytes, from: visit, in: context)
  }

  mutating func handle(_ number: UInt64, in context: EventLoop.Context) {
    guard let visit = visits.first(where: { $0.number == number }) else { return }
    switch visit.stage {
    case .writing: write(to: visit, in: context)
    // A waiting connection has no interest registered, so any event is an error.
    case .waiting: close(visit, in: context)
    case .reading, .closing:
      let buffer = UnsafeMutableBufferPointer(rebasing: context.streamBuffer[..<4_096])
      switch try? visit.connection.read(into: buffer) {
      case .nothing?: break
      case .bytes(let count)?: take(buffer[..<count], from: visit, in: context)
      case .ended?, nil: close(visit, in: context)
      }
    }
  }

  /// Closes the connections that have timed out, and answers at most one waiting request.
  mutating func advance(in context: EventLoop.Context) {
    let start = MonotonicClock.now()
    for visit in visits where visit.deadline <= start { close(visit, in: context) }
    let waiting = visits.filter { $0.request != nil }
    guard start >= turnAt,
      let visit = waiting.first(where: { $0.host != lastHost }) ?? waiting.first,
      let request = visit.request
    else { return }
    send(response(to: request), for: request, to: visit, in: context)
    lastHost = visit.host
    let end = MonotonicClock.now()
    // Cap the delay, since the measured time is inflated if the process was paused meanwhile.
    turnAt = end.advanced(by: min(Self.restFactor * end.since(start), 1_000_000_000))
  }

  mutating func closeAll(in context: EventLoop.Context) {
    for visit in visits { close(visit, in: context) }
  }
}

// MARK: Requests and responses

extension VisitTable {
  private mutating func take(
    _ bytes: some Sequence<UInt8>,
    from visit: Visit,
    in context: EventLoop.Context
  ) {
    let start = visit.bytes.count
    visit.bytes += bytes
    guard case .reading = visit.stage else {
      if visit.bytes.count > page.requestSizeLimit { close(visit, in: context) }
      return
    }
    do throws(HTTPResponse) {
      let end = HTTPRequest.end(in: visit.bytes, from: start)
      guard end ?? visit.bytes.count < page.requestSizeLimit else {
        throw .error(.tooLarge, "a request may have \(page.requestSizeLimit) bytes at most")
      }
      if let end { take(try HTTPRequest(visit.bytes[..<end]), from: visit, in: context) }
    } catch {
      send(error, for: nil, to: visit, in: context)
    }
  }

  private mutating func take(
    _ request: HTTPRequest,
    from visit: Visit,
    in context: EventLoop.Context
  ) {
    if let objection = page.objection(to: request, from: visit.host, isEncrypted: isEncrypted) {
      send(.error(.forbidden, objection), for: request, to: visit, in: context)
    } else if request.isProbe {
      send(response(to: request), for: request, to: visit, in: context)
    } else {
      visit.stage = .waiting(request)
      context.setInterest([], of: visit.connection, visit.registration)
    }
  }

  private func response(to request: HTTPRequest) -> HTTPResponse {
    node?.respond(to: request) ?? .error(.unavailable, "the node is closed")
  }

  private mutating func send(
    _ response: HTTPResponse,
    for request: HTTPRequest?,
    to visit: Visit,
    in context: EventLoop.Context
  ) {
    visit.connection.enqueue(response.head)
    if request?.wantsBody ?? true { visit.connection.enqueue(response.body) }
    (visit.stage, visit.bytes, visit.responseSize) = (
      .writing, [], visit.connection.queuedByteCount
    )
    context.setInterest(.writable, of: visit.connection, visit.registration)
    write(to: visit, in: context)
    while visit.responseSize > 0,
      visits.reduce(0, { $0 + $1.responseSize }) > page.responseByteLimit,
      let oldest = visits.first(where: { $0.responseSize > 0 && $0 !== visit })
    {
      close(oldest, in: context)
    }
  }

  private mutating func write(to visit: Visit, in context: EventLoop.Context) {
    do {
      _ = try visit.connection.flush()
      guard visit.connection.queuedByteCount == 0 else { return }
      (visit.stage, visit.responseSize) = (.closing, 0)
      visit.connection.discardQueue()
      try visit.connection.shutdownSending()
      context.setInterest(.readable, of: visit.connection, visit.registration)
    } catch {
      close(visit, in: context)
    }
  }

  private mutating func close(_ visit: Visit, in context: EventLoop.Context) {
    if visit.responseSize > 0 { visit.connection.resetOnClose() }
    context.deregister(visit.connection, visit.registration)
    visits.removeAll { $0 === visit }
  }

  /// The oldest connection of the host with the most connections, preferably one not being served.
  private var leastDeserving: Visit? {
    let host = visits.map(\.host).mostFrequent
    return visits.first { $0.host == host && !$0.isServed } ?? visits.first { $0.host == host }
  }
}

extension [Endpoint] {
  /// The most frequent element; ties go to the first.
  var mostFrequent: Endpoint? {
    let counts = Dictionary(map { ($0, 1) }, uniquingKeysWith: +)
    let most = counts.values.max()
    return first { counts[$0] == most }
  }
}
