import GrapevineRequests
import Testing

@testable import GrapevineCore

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

  /// Asks 100 questions in each tick of 100 ms, and returns the most handlers that ran at once.
  ///
  /// A handler takes two ticks, after it has waited for one of the connections.
  private func peak(connectionCount: Int, limit: Int?) -> Int {
    var bench = Bench { ($0.runLimit, $0.shardCount, $0.queueLimit.count) = (limit, nil, 1_000) }
    var (queries, queriedCount, endedCount, peak): ([Range<Int>], Int, Int, Int) = ([], 0, 0, 0)
    for _ in 0..<100 {
      let ended: Range<Int> = queries.count == 2 ? queries.removeFirst() : 0..<0
      for index in ended { bench.end(bench.started[index].number) }
      endedCount += ended.count
      for _ in 0..<100 { bench.ask("", timeout: 30) }
      let end: Int = min(bench.started.count, endedCount + connectionCount)
      queries.append(exchange(&queriedCount, with: end)..<end)
      peak = max(peak, bench.started.count - endedCount)
      bench.run(for: 0.1)
    }
    return peak
  }

  @Test func `Without a stated limit, handlers that only await all run`() {
    #expect(peak(connectionCount: 1_000, limit: nil) >= 200)
    #expect(peak(connectionCount: 1_000, limit: 16) == 16)
  }

  @Test(arguments: [false, true])
  func `Without a stated limit, slow handlers all run, unless one was quick`(isOneQuick: Bool) {
    var bench = Bench { ($0.runLimit, $0.shardCount, $0.queueLimit.count) = (nil, nil, 1_000) }
    for _ in 0..<100 { bench.ask("", timeout: 8) }
    bench.run(for: 0.9)
    #expect(bench.started.count == 16)
    if isOneQuick { bench.end(bench.started[0].number) }
    bench.run(for: 0.2)
    #expect(bench.started.count == (isOneQuick ? 17 : 100))
  }

  @Test(arguments: [4, 40])
  func `Without a stated limit, few handlers wait for their pool`(connectionCount: Int) {
    let peak: Int = peak(connectionCount: connectionCount, limit: nil)
    #expect(connectionCount...max(32, 4 * connectionCount) ~= peak)
  }

  @Test func `A burst of answers from memory doesn't hide a pool's queue`() {
    var bench = Bench()
    for number in 1...24 { bench.ask("\(number)") }
    for number in 2...23 { bench.end(number) }
    bench.run(for: 0.3)
    for number in [1, 24] { bench.end(number) }
    for number in 25...40 { bench.ask("\(number)") }
    bench.run(for: 0.7)
    bench.end(30)
    bench.run(for: 0.4)
    bench.ask("late")
    #expect(bench.keys.last == "40")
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
    bench.update { $0.drain(shard: 0, until: $1 + .seconds(10), now: $1) }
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

  @Test func `Reads run side by side, and neither pass nor overlap a write`() {
    var bench = Bench { $0.ordersKeys = true }
    for _ in 1...4 { bench.ask("a") }
    for reads in [true, true, false] { bench.declare(reads: reads) }
    bench.end(1)
    #expect(bench.started.count == 3 && bench.log.isEmpty)
    bench.end(2)
    #expect(bench.started.count == 3 && bench.log == ["resume 3"])
    bench.end(3)
    bench.declare(reads: true)
    bench.end(4)
    #expect(bench.started.count == 4 && bench.server.isIdle)
  }

  @Test func `A read can ask its own key while a write waits for it`() {
    var bench = Bench { $0.ordersKeys = true }
    bench.ask("a")
    bench.declare(reads: true)
    bench.ask("a")
    bench.ask("a", within: bench.started[0])
    for reads in [false, false] { bench.declare(reads: reads) }
    #expect(bench.started.map(\.number) == [1, 2, 3] && bench.log.isEmpty)
    for number in [3, 1] { bench.end(number) }
    #expect(bench.log == ["resume 2"])
  }

  @Test func `A write that waits for a read is refused in time, and the read loses nothing`() {
    var bench = Bench { $0.ordersKeys = true }
    for (reads, timeout) in [(true, 5.0), (false, 1)] {
      bench.ask("a", timeout: timeout)
      bench.declare(reads: reads)
    }
    bench.run(for: 0.9)
    bench.end(2)
    bench.run(for: 4.2)
    bench.end(1, throwing: true)
    #expect(bench.log == ["refuse 2", "cancel 1"] && bench.server.isIdle)
  }

  @Test func `A request that waits for its key learns in time why, and what would help`() throws {
    var bench = Bench { $0.ordersKeys = true }
    for timeout in [30.0, 2] { bench.ask("a", timeout: timeout) }
    bench.run(for: 1.8)
    let reason = String(decoding: try #require(bench.responses.first).payload, as: UTF8.self)
    #expect(reason.contains("for its key behind a request from caller that has run for 1750 ms"))
    #expect(reason.contains("`onlyWaits`") && bench.log == ["refuse 2"])
  }

  @Test(arguments: [false, true])
  func `A move waits for a stuck handler, and its shard's other keys go on`(startsLate: Bool) {
    var bench = Bench()
    bench.ask("a")
    bench.update { $0.drain(shard: 0, until: .never, now: $1) }
    if startsLate {
      bench.ask("b")
      bench.end(1)
    }
    let stuck = bench.started.count
    for _ in 0..<100 {
      bench.ask("c", timeout: 2)
      bench.run(for: 1)
      bench.end(bench.started[bench.started.count - 1].number)
    }
    #expect(bench.keys.count { $0 == "c" } == 100 && bench.log == ["cancel \(stuck)", "stuck"])
    bench.end(stuck)
    #expect(bench.log.last == "unload")
  }

  @Test func `A move ends although slow requests keep arriving`() {
    var bench = Bench()
    var ends: [Int: [Int]] = [:]
    for tick in 0..<20 where !bench.log.contains("unload") {
      let count = bench.started.count
      for number in ends[tick] ?? [] { bench.end(number) }
      if tick == 2 { bench.update { $0.drain(shard: 0, until: .never, now: $1) } }
      bench.ask("\(tick)", timeout: 60)
      bench.run(for: 1)
      ends[tick + 5] = bench.started[count...].map(\.number)
    }
    #expect(bench.log == ["unload"])
  }

  @Test func `A lost lock limits the wait for a stuck handler`() {
    var bench = Bench()
    bench.ask("a", timeout: 60)
    bench.update { $0.drain(shard: 0, until: .never, now: $1) }
    bench.update { $0.handleLockEnd(ofShard: 0, now: $1) }
    bench.run(for: 9)
    #expect(bench.log == ["cancel 1", "unload"])
  }

  @Test func `A move sends a key's waiting requests away in their order`() {
    var bench = Bench { $0.ordersKeys = true }
    for _ in 0..<3 { bench.ask("a") }
    bench.run(for: 0.1)
    bench.update { $0.drain(shard: 0, until: $1 + .seconds(10), now: $1) }
    bench.ask("a")
    bench.end(1)
    bench.update { $0.handleLockEnd(ofShard: 0, now: $1) }
    #expect(bench.log == ["unload", "refuse 2", "refuse 3", "refuse 4"] && bench.server.isIdle)
  }
}
