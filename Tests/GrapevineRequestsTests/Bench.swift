import GrapevineRequests

@testable import GrapevineCore

/// A server with one loaded shard and a manual clock.
struct Bench {
  var server: Server
  var now: Instant = Instant(nanoseconds: 1)
  var started: [Job] = []
  var log: [String] = []
  var responses: [CallResponse] = []
  private var lastID: CallID = 0

  init(_ adjust: (inout ServerRules) -> Void = { _ in }) {
    var rules = ServerRules(runLimit: .max, queueLimit: (90, 90_000))
    (rules.shardCount, rules.overtime) = (1, .seconds(10))
    adjust(&rules)
    server = Server(rules)
    guard rules.shardCount != nil else { return }
    server.handleGrant(ofShard: 0)
    server.handleLoaded(shard: 0, now: now)
  }

  var keys: [String] { started.compactMap(\.request?.key) }

  mutating func ask(_ key: String, timeout: Double = 1, size: Int = 0, within parent: Job? = nil) {
    let (depth, body) = (parent?.nextDepth ?? 0, ArraySlice<UInt8>(repeating: 0, count: size))
    let request = ShardRequest(shardCount: 1, key: key, depth: depth, body: body)
    let sender = MemberID(name: "caller", generation: 1)
    lastID += 1
    let call = IncomingCall(
      id: lastID,
      message: ClusterMessage(sender: sender, topic: "t", payload: request.bytes),
      isQuestion: true,
      receivedAt: now,
      deadline: now + .seconds(timeout),
      context: parent?.chain.context(withTrace: []) ?? []
    )
    update { $0.receive(call, now: $1) }
  }

  /// Has the last handler that has started say whether it only reads, as a real one does.
  mutating func declare(reads: Bool) {
    guard let job = started.last, reads || server.hasReaders(before: job) else { return }
    update { reads ? $0.markOnlyReading(job, now: $1) : $0.awaitReaders(job, now: $1) }
  }

  mutating func end(_ number: Int, throwing: Bool = false) {
    update { $0.handleEnd(of: number, time: .seconds(1), hasThrown: throwing, now: $1) }
  }

  mutating func run(for seconds: Double) {
    let end = now + .seconds(seconds)
    while server.nextDeadline <= end {
      now = max(now, server.nextDeadline)
      update { $0.advance(to: $1) }
    }
    now = end
  }

  mutating func update(_ body: (inout Server, Instant) -> Void) {
    body(&server, now)
    for action in server.takeActions() {
      switch action {
      case .start(let job): started.append(job)
      case .cancel(let number): log.append("cancel \(number)")
      case .resume(let number, let refusal):
        log.append("\(refusal == nil ? "resume" : "refuse") \(number)")
      case .refuse(let call, let response):
        responses.append(response)
        log.append("\(response.isOverload ? "shed" : "refuse") \(call.id)")
      case .unload: log.append("unload")
      case .reload: log.append("reload")
      case .reportStuck: log.append("stuck")
      }
    }
  }
}
