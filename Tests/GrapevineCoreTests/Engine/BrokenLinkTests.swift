import TestSupport
import GrapevineCore
import Testing

/// Tests locks and replication waits when some members can't exchange packets or streams.
struct BrokenLinkTests {
  private static let lock = LockID(prefix: "test", key: "key")

  /// A link that is cut in one direction.
  private struct Cut: Hashable {
    var from: Int
    var to: Int
  }

  private static func pair(_ first: Int, _ second: Int) -> Set<Cut> {
    [Cut(from: first, to: second), Cut(from: second, to: first)]
  }

  private static func cluster(_ count: Int) -> Pump {
    var pump = Pump()
    for index in 0..<count { _ = pump.add("node-\(index)") }
    for index in 1..<count { _ = pump.join(index, to: 0) }
    for index in 0..<count { pump.engines[index].joinTestRing(now: pump.now) }
    pump.run(for: .seconds(8))
    pump.forget()
    return pump
  }

  private static func cut(_ pump: inout Pump, _ cuts: Set<Cut>, streams: Bool = true) {
    pump.isLost = { packet in
      packet.to.map { cuts.contains(Cut(from: packet.from, to: $0)) } ?? false
    }
    guard streams else { return }
    // A connection needs both directions.
    pump.isStreamLost = { from, to in
      cuts.contains(Cut(from: from, to: to)) || cuts.contains(Cut(from: to, to: from))
    }
  }

  /// Sets a key, and returns how long it takes to replicate to all members.
  private static func timeToReplicate(_ engine: Int, in pump: inout Pump) throws -> Duration? {
    try pump.set(engine, "key", "\(pump.now.nanoseconds)")
    let version = try #require(pump.engines[engine].version(of: "node-\(engine)"))
    let start = pump.now
    let ticket = pump.engines[engine].beginReplicationWait(
      upTo: version,
      deadline: .never,
      now: start
    )
    return time(in: &pump) { pump in
      pump.events[engine].contains(.replicationFinished(ticket, missing: []))
    }
  }

  /// Claims the lock, and returns how long it takes to acquire.
  private static func timeToLock(_ engine: Int, in pump: inout Pump) -> Duration? {
    pump.engines[engine].claimInTestRing(lock, now: pump.now)
    return time(in: &pump) { $0.engines[engine].lockEpoch(of: lock) != nil }
  }

  private static func time(in pump: inout Pump, until isDone: (Pump) -> Bool) -> Duration? {
    let start = pump.now
    pump.settle()
    while !isDone(pump) {
      guard pump.now.since(start) < .seconds(10) else { return nil }
      pump.run(for: .milliseconds(1))
    }
    return Duration(pump.now.since(start))
  }

  /// Which links are cut, and whether streams are, too.
  private static let cuts: [(name: String, count: Int, cuts: Set<Cut>, streams: Bool)] = [
    ("a pair, both ways", 3, pair(0, 2), true),
    ("from the one who asks", 3, [Cut(from: 0, to: 2)], true),
    ("to the one who asks", 3, [Cut(from: 2, to: 0)], true),
    ("packets alone", 3, pair(0, 2), false),
    ("packets between the only two", 2, pair(0, 1), false),
    ("packets from one of the only two", 2, [Cut(from: 0, to: 1)], false),
    ("all packets", 4, Set((0..<4).flatMap { a in (0..<4).flatMap { pair(a, $0) } }), false),
    ("three pairs of five", 5, pair(0, 2).union(pair(0, 3)).union(pair(1, 4)), true),
    ("all links to one but one", 5, pair(0, 4).union(pair(1, 4)).union(pair(2, 4)), true),
    ("a row of four", 4, pair(0, 2).union(pair(0, 3)).union(pair(1, 3)), true),
  ]

  @Test(arguments: cuts.indices)
  func `the first lock after a link is cut takes 250 to 800 ms`(index: Int) throws {
    let (name, count, cuts, streams) = Self.cuts[index]
    var pump = Self.cluster(count)
    Self.cut(&pump, cuts, streams: streams)
    let time = try #require(Self.timeToLock(0, in: &pump), "\(name): no lock")
    Environment.report("\(name): first lock \(time)")
    #expect(time >= .milliseconds(250) && time <= .milliseconds(800))
  }

  @Test(.slow, arguments: cuts.indices)
  func `replication waits and locks are routed around a broken link`(index: Int) throws {
    let (name, count, cuts, streams) = Self.cuts[index]
    var pump = Self.cluster(count)
    Self.cut(&pump, cuts, streams: streams)
    let limit = Duration.seconds(3)
    for round in 0..<3 {
      let spread = try #require(try Self.timeToReplicate(0, in: &pump), "\(name): no spread")
      let lock = try #require(Self.timeToLock(0, in: &pump), "\(name): no lock")
      Environment.report("\(name), round \(round): spread \(spread), lock \(lock)")
      #expect(spread <= limit && lock <= limit)
      pump.engines[0].releaseLock(Self.lock, now: pump.now)
      pump.settle()
      // The node on the other side of the cut can acquire and release the lock too.
      let other = try #require(Self.timeToLock(count - 1, in: &pump), "\(name): no lock over there")
      #expect(other <= limit)
      #expect(pump.engines[0].lockEpoch(of: Self.lock) == nil)
      pump.engines[count - 1].releaseLock(Self.lock, now: pump.now)
      pump.settle()
    }
  }

  @Test func `a lock stays held when a link is cut, and moves across the cut on release`()
    throws
  {
    var pump = Self.cluster(3)
    _ = try #require(Self.timeToLock(0, in: &pump))
    Self.cut(&pump, Self.pair(0, 2))
    pump.engines[2].claimInTestRing(Self.lock, now: pump.now)
    pump.run(for: .seconds(20))
    #expect(pump.engines[0].lockEpoch(of: Self.lock) != nil)
    #expect(pump.engines[2].lockEpoch(of: Self.lock) == nil)
    pump.engines[0].releaseLock(Self.lock, now: pump.now)
    let time = try #require(Self.time(in: &pump) { $0.engines[2].lockEpoch(of: Self.lock) != nil })
    #expect(time <= .seconds(1))
  }

  @Test func `two nodes that claim a lock across a cut link get it one after the other`() throws {
    for streams in [true, false] {
      var pump = Self.cluster(streams ? 3 : 2)
      let last = pump.engines.count - 1
      Self.cut(&pump, Self.pair(0, last), streams: streams)
      var holders: Set<Int> = []
      for index in [0, last] { pump.engines[index].claimInTestRing(Self.lock, now: pump.now) }
      for _ in 0..<6_000 where holders.count < 2 {
        pump.run(for: .milliseconds(1))
        let held = [0, last].filter { pump.engines[$0].lockEpoch(of: Self.lock) != nil }
        #expect(held.count < 2)
        guard let holder = held.first else { continue }
        holders.insert(holder)
        pump.engines[holder].releaseLock(Self.lock, now: pump.now)
        pump.settle()
      }
      #expect(holders == [0, last])
    }
  }

  @Test func `without packet loss, each member gets one direct request and no relay is used`()
    throws
  {
    var pump = Self.cluster(6)
    for _ in 0..<5 {
      _ = try #require(try Self.timeToReplicate(0, in: &pump))
      _ = try #require(Self.timeToLock(0, in: &pump))
      pump.engines[0].releaseLock(Self.lock, now: pump.now)
      pump.run(for: .seconds(1))
    }
    let topics = pump.packets(.request).map { $0.bytes[20] }.filter { $0 != Inquiry.voteTopic }
    for topic in [Inquiry.versionTopic, Inquiry.batchTopic] {
      #expect(topics.count { $0 == topic } == 5 * 5)
    }
    #expect(!topics.contains(Inquiry.relayTopic))
    #expect(pump.packets(.request).allSatisfy { $0.from == 0 || $0.bytes[20] == Inquiry.voteTopic })
  }

  @Test func `if a relay drops the request, the next relay is tried`() throws {
    var pump = Self.cluster(6)
    let cuts = Self.pair(0, 5)
    // Only engine 3 gets the relayed requests.
    pump.isLost = { packet in
      guard let to = packet.to else { return false }
      let isRelayed = packet.kind == .request && packet.bytes[20] == Inquiry.relayTopic
      return cuts.contains(Cut(from: packet.from, to: to)) || (isRelayed && to != 3)
    }
    pump.isStreamLost = { from, to in cuts.contains(Cut(from: from, to: to)) }
    #expect(try #require(try Self.timeToReplicate(0, in: &pump)) <= .seconds(3))
    #expect(try #require(Self.timeToLock(0, in: &pump)) <= .seconds(3))
  }
}
