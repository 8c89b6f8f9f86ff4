import GrapevineCore
import Testing

@testable import GrapevineMaps

/// A map's only member, on an engine without a network.
private struct LoneMember {
  var replica: MapReplica
  var now: Instant = Instant(nanoseconds: 1)
  var isOutweighed: Bool = false
  private(set) var engine: Engine

  init(wallMicroseconds: UInt64 = 1_000, _ adjust: (inout MapRules) -> Void = { _ in }) throws {
    var rules = MapRules(name: "m", GossipConfiguration())
    adjust(&rules)
    replica = MapReplica(rules, wallMicroseconds: wallMicroseconds, now: now)
    engine = Engine(
      id: MemberID(name: "a", generation: 1),
      endpoint: try #require(Endpoint("10.0.0.1:7000")),
      configuration: GossipConfiguration(),
      seed: 1,
      now: now
    )
    try apply([])
  }

  subscript(key: String) -> [UInt8]? { replica.content[NameKey(name: key)]?.value }

  mutating func write(_ value: [UInt8]?, to key: String) throws {
    try apply([replica.write(value, to: key, now: now)])
  }

  mutating func merge(_ snapshot: [UInt8]) throws { try apply(replica.merge(snapshot, now: now)) }

  mutating func snapshot() -> [UInt8] { replica.snapshot(now: now).bytes }

  mutating func run(seconds: Int) throws {
    for _ in 0..<seconds {
      now = now + .seconds(1)
      try apply([])
    }
  }

  mutating func apply(_ changes: [Change]) throws {
    var changes = changes
    repeat {
      _ = try engine.update(changes, now: now)
      let member = engine.localMember(now: now)
      replica.read(member.entries, isWhole: true, of: member, now: now)
      changes = replica.advance(to: now, isOutweighed: isOutweighed)
    } while !changes.isEmpty
  }
}

struct MapReplicaTests {
  @Test func `A full map refuses new keys, but takes overwrites and deletes`() throws {
    var member = try LoneMember { $0.entryLimit = 2 }
    for key in ["a", "b", "a"] { try member.write([1], to: key) }
    let error = #expect(throws: MapRefusal.self) { try member.write([1], to: "c") }
    #expect(error?.description.contains("limit of 2 entries") == true)
    try member.write(nil, to: "a")
    try member.write([2], to: "c")
    #expect(member["a"] == nil && member["c"] == [2])
  }

  @Test func `A newcomer is greeted at once, also right after a repair`() throws {
    var member = try LoneMember()
    member.replica.duties.pausedUntil = member.now + .seconds(10)
    var newcomer = MapReplica.Source(id: MemberID(name: "b", generation: 2), isSelf: false)
    (newcomer.isLive, newcomer.loadingSince) = (true, member.now)
    member.replica.sources[NameKey(name: "b")] = newcomer
    try member.apply([])
    let presence = member.replica.sources[NameKey(name: "a")]?.presence
    #expect(presence?.greeted == [MemberKey(newcomer.id)])
  }

  @Test func `Keys, values and the whole map have limits in bytes`() throws {
    var member = try LoneMember { $0.sizeLimit = 1_500_000 }
    let (rules, key) = (member.replica.rules, String(repeating: "k", count: 1_006))
    let value = [UInt8](repeating: 1, count: rules.valueSizeLimit)
    try member.write(value, to: key)
    #expect(throws: MapRefusal.self) { try member.write([], to: key + "k") }
    #expect(throws: MapRefusal.self) { try member.write(value + [1], to: key) }
    #expect(throws: MapRefusal.self) { try member.write(value, to: "second") }
  }

  @Test func `Other members' records can't take a map beyond four times its limit`() throws {
    var member = try LoneMember { $0.sizeLimit = 1_000 }
    for number in 0..<100 {
      let key = member.replica.rules.key(.record, "\(number)")
      try member.apply([.set(key: key, value: MapRecord(stamp: .max, value: [1]).bytes)])
    }
    #expect(3_900...4_000 ~= member.replica.content.size)
  }

  @Test func `An entry ends after its last write's time to live`() throws {
    var member = try LoneMember { $0.lifetime = .seconds(10) }
    for key in ["old", "renewed"] { try member.write([1], to: key) }
    try member.run(seconds: 6)
    try member.write([1], to: "renewed")
    try member.run(seconds: 5)
    #expect(member["old"] == nil && member["renewed"] == [1])
    try member.run(seconds: 6)
    #expect(member["renewed"] == nil && member.replica.nextDeadline == .never)
  }

  @Test(arguments: [false, true])
  func `Old tombstones go, except in a minority, and their keys stay deleted`(isOutweighed: Bool)
    throws
  {
    var member = try LoneMember { $0.tombstoneLimit = 10 }
    member.isOutweighed = isOutweighed
    for number in 0...20 { try member.write([1], to: "\(number)") }
    let snapshot = member.snapshot()
    for number in 1...20 { try member.write(nil, to: "\(number)") }
    try member.run(seconds: 59)
    #expect(member.replica.content.tombstoneCount == 20)
    try member.run(seconds: 63)
    #expect(member.replica.content.tombstoneCount == (isOutweighed ? 20 : 5))
    try member.merge(snapshot)
    #expect(member.replica.content.liveCount == 1 && member["0"] == [1])
  }

  @Test(arguments: [false, true])
  func `A snapshot that comes only after a compaction is refused`(hasMergedBefore: Bool) throws {
    var former = try LoneMember()
    for key in ["kept", "deleted"] { try former.write([1], to: key) }
    let snapshot = former.snapshot()
    var member = try LoneMember(wallMicroseconds: 5_000) { $0.tombstoneLimit = 2 }
    if hasMergedBefore { try member.merge(snapshot) }
    for key in ["deleted", "a", "b", "c"] { try member.write(nil, to: key) }
    try member.run(seconds: 62)
    if hasMergedBefore {
      try member.merge(snapshot)
      #expect(member["kept"] == [1] && member["deleted"] == nil)
    } else {
      let error = #expect(throws: MapRefusal.self) { try member.merge(snapshot) }
      #expect(error?.description.contains("started without this snapshot") == true)
    }
  }

  @Test func `A pause doesn't count as time for older writes to arrive`() throws {
    var member = try LoneMember { $0.tombstoneLimit = 1 }
    for key in ["a", "b"] { try member.write(nil, to: key) }
    member.now = member.now + .seconds(600)
    try member.run(seconds: 1)
    #expect(member.replica.content.tombstoneCount == 2)
  }

  @Test func `After a snapshot from a clock that was ahead, a write still wins`() throws {
    var former = try LoneMember(wallMicroseconds: 1 << 60)
    try former.write([1], to: "a")
    var member = try LoneMember()
    try member.merge(former.snapshot())
    #expect(member["a"] == [1])
    try member.write([0], to: "a")
    try member.merge(former.snapshot())
    #expect(member["a"] == [0])
  }
}
