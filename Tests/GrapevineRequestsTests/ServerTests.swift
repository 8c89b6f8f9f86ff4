import GrapevineRequests
import Testing

@testable import GrapevineCore

/// A server with one loaded shard and a manual clock.
private struct Bench {
  var server: Server
  var now: Instant = Instant(nanoseconds: 1)
  var started: [Job] = []
  var log: [String] = []
  private var lastID: CallID = 0

  init(_ adjust: (inout ServerRules) -> Void = { _ in }) {
    var rules = ServerRules(runLimit: .max, queueLimit: (90, 90_000))
    (rules.shardCount, rules.overtime) = (1, .seconds(10))
    adjust(&rules)
    server = Server(rules)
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
      case .refuse(let call, let response):
        log.append("\(response.isOverload ? "shed" : "refuse") \(call.id)")
      case .unload: log.append("unload")
      case .reload: log.append("reload")
      case .reportStuck: log.append("stuck")
      }
    }
  }
}

struct ServerTests {
  @Test(arguments: [(1, 0, 45), (100, 0, 60), (100, 4_000, 12)])
  func `A key or a shard gets only its share, and large requests count as several`(
    keyCount: Int,
    size: Int,
    share: Int
  ) {
    var bench = Bench()
    for number in 0..<100 { bench.ask("\(number % keyCount)", size: size) }
    #expect(bench.started.count == share && bench.log.count == 100 - share)
  }

  @Test func `Requests that pile up in front of a load don't count as overload`() {
    var bench = Bench()
    bench.server.handleGrant(ofShard: 0)
    for _ in 0..<100 { bench.ask("a") }
    bench.run(for: 0.9)
    #expect(bench.log.count { $0.hasPrefix("refuse") } == 100 && bench.server.isIdle)
  }

  @Test func `Beyond a stated limit requests wait, and expired ones never start`() {
    var bench = Bench { $0.runLimit = 1 }
    for (key, timeout) in [("a", 9.0), ("b", 1), ("c", 9)] { bench.ask(key, timeout: timeout) }
    bench.run(for: 2)
    #expect(bench.keys == ["a"] && bench.log == ["shed 2"])
    bench.end(1)
    #expect(bench.keys == ["a", "c"])
  }

  @Test(arguments: [false, true])
  func `A stuck handler is cancelled, and reloads its shard only if it throws`(throwing: Bool) {
    var bench = Bench()
    bench.ask("a")
    bench.run(for: 10.9)
    #expect(bench.log.isEmpty)
    bench.run(for: 0.2)
    bench.end(1, throwing: throwing)
    bench.ask("a")
    #expect(bench.log == ["cancel 1", "stuck"] + (throwing ? ["reload"] : []))
    #expect(bench.started.count == (throwing ? 1 : 2))
  }

  @Test func `After an expiry, only calls with such timeouts pass the others`() {
    var bench = Bench { $0.runLimit = 1 }
    for (key, timeout) in [("a", 9.0), ("b", 9), ("lost", 1)] { bench.ask(key, timeout: timeout) }
    bench.run(for: 1)
    bench.ask("c", timeout: 9)
    bench.end(1)
    bench.ask("short")
    bench.end(2)
    #expect(bench.keys == ["a", "b", "short"])
  }

  @Test func `Slow handlers that sometimes time out aren't taken for a queue`() {
    var bench = Bench()
    var ends: [Int: [Int]] = [:]
    for tick in 1...100 {
      for number in ends[tick] ?? [] { bench.end(number) }
      bench.ask("\(tick)", timeout: 3)
      ends[tick + (tick == 1 ? 1 : 20..<35 ~= tick ? 40 : 22), default: []].append(tick)
      #expect(bench.started.count == tick)
      bench.run(for: 0.1)
    }
  }

  @Test func `A move cancels a handler that only waits at once`() {
    var bench = Bench()
    bench.ask("a", timeout: 30)
    bench.update { [poll = bench.started[0]] in $0.markOnlyWaiting(poll, now: $1) }
    bench.update { $0.drain(shard: 0, within: .seconds(10), now: $1) }
    bench.run(for: 0)
    bench.end(1, throwing: true)
    #expect(bench.log == ["cancel 1", "unload"])
  }

  @Test func `A late handler isn't stuck while those of its age still return`() {
    var bench = Bench()
    for _ in 1...4 { bench.ask("a") }
    for number in 1...3 {
      bench.run(for: 9)
      bench.end(number)
    }
    #expect(bench.log.isEmpty)
    bench.run(for: 10)
    #expect(bench.log == ["cancel 4", "stuck"])
  }

  @Test func `A handler that only waits blocks nothing, and ends with its caller`() {
    var bench = Bench { ($0.runLimit, $0.ordersKeys) = (1, true) }
    bench.ask("a")
    bench.ask("a", timeout: 9)
    bench.update { [poll = bench.started[0]] in $0.markOnlyWaiting(poll, now: $1) }
    bench.run(for: 1)
    bench.end(1, throwing: true)
    #expect(bench.keys == ["a", "a"] && bench.log == ["cancel 1"])
  }

  @Test func `Only the calls that a key's handler waits for can enter its turn, one by one`() {
    var bench = Bench { $0.ordersKeys = true }
    for key in ["a", "stranger"] { bench.ask(key) }
    bench.ask("a", within: bench.started[1])
    bench.ask("b", within: bench.started[0])
    for _ in 0..<2 { bench.ask("a", within: bench.started[2]) }
    #expect(bench.started.map(\.number) == [1, 2, 4, 5])
    for number in [5, 6, 4] { bench.end(number) }
    #expect(bench.started.map(\.number) == [1, 2, 4, 5, 6])
    bench.end(1)
    #expect(bench.started.last?.number == 3)
  }

  @Test func `A move sends a key's waiting requests away in their order`() {
    var bench = Bench { $0.ordersKeys = true }
    for _ in 0..<3 { bench.ask("a") }
    bench.run(for: 0.1)
    bench.update { $0.drain(shard: 0, within: .seconds(10), now: $1) }
    bench.ask("a")
    bench.end(1)
    bench.update { $0.handleLockEnd(ofShard: 0, now: $1) }
    #expect(bench.log == ["unload", "refuse 2", "refuse 3", "refuse 4"] && bench.server.isIdle)
  }
}
