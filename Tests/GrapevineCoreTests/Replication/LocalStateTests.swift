import TestSupport
import GrapevineCore
import Testing

/// Tests changes to a node's own keys, their expiry and their compaction.
@Suite(.computing) struct LocalStateTests {
  @Test func `reserved keys are refused, and similar keys are accepted`() throws {
    var engine = Engine.alone()
    let reserved = ReservedKeys.prefix + "x"
    #expect(throws: StateError.reservedKey(key: reserved)) {
      try engine.update([.set("a", to: "b"), .set(reserved, to: "v")], now: Engine.start)
    }
    #expect(throws: StateError.reservedKey(key: ReservedKeys.prefix)) {
      try engine.update([.delete(key: ReservedKeys.prefix)], now: Engine.start)
    }
    #expect(engine.version(of: "node") == 0)
    let like = String(ReservedKeys.prefix.dropLast())
    #expect(try engine.update([.set(like, to: "v")], now: Engine.start) == 1)
  }

  @Test func `key size, value size and entry count are accepted exactly up to their limits`() throws
  {
    var configuration = GossipConfiguration()
    configuration.keySizeLimit = 4
    configuration.valueSizeLimit = 8
    configuration.entryLimit = 2
    var engine = Engine.alone("node", configuration)
    let now = Engine.start
    #expect(throws: StateError.emptyKey) { try engine.update([.set("", to: "v")], now: now) }
    #expect(throws: StateError.keyTooLong(key: "éééa", size: 7, limit: 4)) {
      try engine.update([.set("éééa", to: "v")], now: now)
    }
    #expect(throws: StateError.valueTooLarge(key: "k", size: 9, limit: 8)) {
      try engine.update([.set("k", to: "123456789")], now: now)
    }
    // Setting a key twice in a batch makes one entry, but uses two versions.
    _ = try engine.update([.set("éé", to: "1234567"), .set("éé", to: "12345678")], now: now)
    _ = try engine.update([.set("b", to: "")], now: now)
    #expect(throws: StateError.tooManyEntries(limit: 2)) {
      try engine.update([.set("c", to: "v")], now: now)
    }
    // Changes are checked in order, and a batch is applied completely or not at all.
    #expect(throws: StateError.tooManyEntries(limit: 2)) {
      try engine.update([.set("c", to: "v"), .delete(key: "b")], now: now)
    }
    #expect(engine.version(of: "node") == 3)
    _ = try engine.update([.delete(key: "b"), .set("c", to: "v")], now: now)
    #expect(engine.version(of: "node") == 5)
    #expect(throws: StateError.tooManyEntries(limit: 2)) {
      try engine.update([.set("b", to: "v")], now: now)
    }
    _ = try engine.update([.set("éé", to: "new"), .delete(key: "c")], now: now)
  }

  /// Creates a cluster of three nodes with a limit of 400 entries.
  private static func cluster() -> Pump {
    var configuration = GossipConfiguration()
    configuration.entryLimit = 400
    var pump = Pump()
    for index in 0..<3 { _ = pump.add("node-\(index)", configuration) }
    for index in 1..<3 { _ = pump.join(index, to: 0) }
    return pump
  }

  private static func expectAgreement(_ pump: inout Pump) {
    pump.run(for: .seconds(10))
    for engine in pump.engines {
      #expect(engine.fingerprint == pump.engines[0].fingerprint)
      #expect(engine.metrics.stateRefused == 0)
    }
  }

  @Test(.slow)
  func `deleted keys don't count against the entry limit, at the owner or at replicas`() throws {
    var pump = Self.cluster()
    for index in 0..<400 {
      let key = "key-\(index)"
      _ = try pump.engines[0].update([.set(key, to: "v"), .delete(key: key)], now: pump.now)
    }
    pump.run(for: .seconds(90))
    for index in 0..<400 { try pump.set(0, "new-\(index)", "v") }
    #expect(throws: StateError.tooManyEntries(limit: 400)) { try pump.set(0, "last", "v") }
    Self.expectAgreement(&pump)
    #expect(pump.engines[2].member(named: "node-0", now: pump.now)?.entries.count == 400)
  }

  @Test(.slow) func `keys set and deleted faster than they replicate stay within the limit`() throws
  {
    var pump = Self.cluster()
    for index in 0..<399 { try pump.set(0, "stays-\(index)", "v") }
    for index in 0..<5_000 {
      let key = "key-\(index)"
      _ = try pump.engines[0].update([.set(key, to: "v")], now: pump.now)
      _ = try pump.engines[0].update([.delete(key: key)], now: pump.now)
      // The replicas see some changes and miss others.
      if index % 300 == 0 { pump.settle() }
    }
    Self.expectAgreement(&pump)
    #expect(pump.engines[1].member(named: "node-0", now: pump.now)?.entries.count == 399)
    #expect(pump.engines[0].localMember(now: pump.now).allEntries.count < 420)
  }

  @Test(.slow) func `expired keys don't count against the entry limit`() throws {
    var pump = Self.cluster()
    for round in 0..<3 {
      let changes = (0..<400).map {
        Change.set(key: "\(round)-\($0)", value: [1], timeToLive: .seconds(1))
      }
      _ = try pump.engines[0].update(changes, now: pump.now)
      pump.run(for: .seconds(2))
    }
    Self.expectAgreement(&pump)
    #expect(pump.engines[1].member(named: "node-0", now: pump.now)?.entries.isEmpty == true)
  }

  @Test func `a key is deleted when its time to live ends, unless it was set again`() throws {
    var engine = Engine.alone()
    var now = Engine.start
    func set(_ key: String, _ seconds: Int?) throws {
      let duration = seconds.map { Duration.seconds($0) }
      _ = try engine.update([.set(key: key, value: [1], timeToLive: duration)], now: now)
    }
    for key in ["short", "kept", "later"] { try set(key, 2) }
    now = now + .seconds(1)
    try set("kept", nil)
    try set("later", 2)
    // Replicas must learn that a key no longer has a time to live, but not of a renewal.
    #expect(engine.version(of: "node") == 4)
    engine.advance(to: now)
    now = now + .seconds(1)
    #expect(engine.entry("short", of: "node") != nil)
    engine.advance(to: now)
    #expect(engine.entry("short", of: "node") == nil && engine.entry("later", of: "node") != nil)
    now = now + .seconds(1)
    engine.advance(to: now)
    #expect(engine.entry("later", of: "node") == nil && engine.entry("kept", of: "node") != nil)
    #expect(engine.version(of: "node") == 6)
    #expect(throws: StateError.timeToLiveNotPositive(key: "k", timeToLive: .zero)) {
      try engine.update([.set(key: "k", value: [], timeToLive: .zero)], now: now)
    }
    try set("far", Int(Int64.max))
    engine.advance(to: now)
    #expect(engine.nextDeadline > now)
  }

  @Test func `tombstones are compacted when enough of them are old enough`() throws {
    var configuration = GossipConfiguration()
    configuration.compactThreshold = 3
    configuration.memberExpiry = .seconds(60)
    var engine = Engine.alone("node", configuration)
    var now = Engine.start
    let deleted = { (engine: Engine) in
      engine.localMember(now: now).allEntries.filter(\.isDeleted).map(\.key)
    }
    // The key "again" is set again, so its tombstone doesn't count.
    for key in ["again", "a", "b"] {
      _ = try engine.update([.set(key, to: "v"), .delete(key: key)], now: now)
    }
    _ = try engine.update([.set("again", to: "v")], now: now)
    now = now + .seconds(30)
    _ = try engine.update([.set("c", to: "v"), .delete(key: "c")], now: now)
    now = now + .seconds(31)
    engine.advance(to: now)
    #expect(deleted(engine) == ["a", "b", "c"])
    now = now + .seconds(28)
    engine.advance(to: now)
    #expect(deleted(engine) == ["a", "b", "c"])
    now = now + .seconds(2)
    engine.advance(to: now)
    #expect(deleted(engine) == [])
    #expect(engine.entry("again", of: "node") != nil && engine.version(of: "node") == 9)
    engine.checkInvariants()
  }

  @Test func `a seed that is not a live member is contacted every second round`() {
    var engine = Engine.alone()
    let member = FakePeer()
    let other = Endpoint(ipv4: 0x0C00_0002, port: 9_000)
    engine.hear(member.packet(.delta, [0] + member.section()))
    engine.addSeeds(
      [FakePeer.endpoint, other, engine.localEndpoint, other],
      now: Engine.start
    )
    var targets: [Endpoint] = []
    var now = Engine.start
    var buffer: [UInt8] = []
    for _ in 0..<40 {
      now = now + .seconds(1)
      engine.advance(to: now)
      while let target = engine.nextDatagram(into: &buffer) { targets.append(target) }
    }
    #expect(targets.count { $0 == other } == 20)
    #expect(!targets.contains(engine.localEndpoint))
  }
}
