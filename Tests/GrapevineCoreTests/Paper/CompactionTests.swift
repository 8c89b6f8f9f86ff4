import GrapevineCore
import Testing

/// Tests the rules for compaction and anti-entropy.
///
/// See docs/internals/replication.md#anti-entropy.
struct CompactionTests {
  /// a@1, b@2, then b deleted @3, c@4.
  private static func owner() -> MemberRecord {
    var record = Samples.record()
    _ = record.state.set(key: "a", value: [1])
    _ = record.state.set(key: "b", value: [1])
    _ = record.state.delete(key: "b")
    _ = record.state.set(key: "c", value: [1])
    return record
  }

  private static func section(_ record: MemberRecord, to replica: Progress) throws -> Section.State?
  {
    var owed = PendingSection(key: record.key, replica: replica)
    var bytes: [UInt8] = []
    _ = record.write(&owed, to: &bytes, limit: 500, share: 500, entryLimit: 500, now: .zero)
    guard !bytes.isEmpty else { return nil }
    var reader = WireReader(0..<bytes.count)
    return try Section.read(bytes.span, &reader).state
  }

  @Test func `compaction drops tombstones, and live entries keep their versions`() throws {
    var owner = Self.owner()
    let before = owner.state.live
    owner.state.compact(upTo: 3)
    #expect(owner.state.progress == Progress(version: 4, compacted: 3))
    #expect(owner.state.live == before && owner.state.tombstoneCount == 0)
    let section = try #require(
      try Self.section(owner, to: Progress(version: 4, compacted: 0))
    )
    #expect(section.isComplete && section.entries.isEmpty)
  }

  @Test func `a replica adopts a compaction only once it has reached that version`() throws {
    let owner = Self.owner()
    var replica = owner.state
    try replica.receive(HandMadeSection(compacted: 3, base: 4, end: 4))
    #expect(replica.compacted == 3 && replica.tombstoneCount == 0)
    var behind = Samples.state { _ = $0.set(key: "a", value: [1]) }
    let answer = try behind.receive(HandMadeSection(compacted: 3, base: 1, end: 4))
    #expect(answer == .refused && behind.compacted == 0)
  }

  /// After a compaction, the entry with the highest version may be gone.
  @Test func `a section's end version advances a replica past the last entry`() throws {
    var owner = Samples.record()
    _ = owner.state.set(key: "a", value: [1])
    _ = owner.state.set(key: "b", value: [1])
    _ = owner.state.delete(key: "b")
    owner.state.compact(upTo: 3)
    let section = try #require(try Self.section(owner, to: .none))
    #expect(section.base == 0 && section.compacted == 3 && section.end == 3)
    var replica = Samples.state()
    let entries = [Samples.entry("a", "\u{1}", at: 1)]
    try replica.receive(HandMadeSection(compacted: 3, end: 3, entries: entries))
    #expect(replica.progress == owner.state.progress && replica.text == owner.state.text)
  }

  @Test func `a section whose base is above the replica's version is a gap`() throws {
    var replica = Samples.state { _ = $0.set(key: "a", value: [1]) }
    #expect(try replica.receive(HandMadeSection(base: 2, end: 3)) == .gap)
    #expect(replica.version == 1)
  }

  /// The section lacks tombstones that this replica needs.
  @Test func `a compacted section meant for an empty replica is refused by a non-empty one`()
    throws
  {
    var replica = Samples.state {
      _ = $0.set(key: "a", value: [1])
      _ = $0.set(key: "b", value: [1])
    }
    var owner = Self.owner()
    owner.state.compact(upTo: 3)
    let section = HandMadeSection(compacted: 3, end: 4, entries: [Samples.entry("c", "1", at: 4)])
    #expect(try replica.receive(section) == .refused)
    #expect(replica.version == 2, "or b would live on here for ever")
  }

  @Test func `a replica that is behind its compaction bound refuses a less compacted section`()
    throws
  {
    var replica = Samples.state()
    let first = HandMadeSection(
      isComplete: false,
      compacted: 3,
      end: 4,
      entries: [Samples.entry("a", "1", at: 1)]
    )
    try replica.receive(first)
    #expect(replica.progress == Progress(version: 1, compacted: 3))
    let old = HandMadeSection(base: 1, end: 2, entries: [Samples.entry("b", "1", at: 2)])
    #expect(try replica.receive(old) == .refused)
  }

  @Test func `an empty replica adopts the sender's compaction bound`() throws {
    var replica = Samples.state()
    try replica.receive(HandMadeSection(isComplete: false, compacted: 9, end: 12))
    #expect(replica.progress == Progress(version: 0, compacted: 9))
  }

  @Test func `only newer entries are applied, and a compacted tombstone just removes its key`()
    throws
  {
    var replica = Samples.state()
    let first = HandMadeSection(
      isComplete: false,
      compacted: 9,
      end: 12,
      entries: [Samples.entry("a", "1", at: 2), Samples.entry("b", "1", at: 3)]
    )
    try replica.receive(first)
    let second = HandMadeSection(
      isComplete: false,
      compacted: 9,
      base: 1,
      end: 12,
      entries: [
        Samples.entry("a", "2", at: 3), Samples.entry("b", nil, at: 5),
        Samples.entry("c", nil, at: 10),
      ]
    )
    try replica.receive(second)
    #expect(replica.text == ["a=1@2", "c deleted@10"] && replica.version == 10)
  }

  @Test func `only a complete section moves the version to its end`() throws {
    var replica = Samples.state()
    let entries = [Samples.entry("a", "1", at: 2)]
    try replica.receive(HandMadeSection(isComplete: false, end: 9, entries: entries))
    #expect(replica.version == 2)
    try replica.receive(HandMadeSection(base: 2, end: 9))
    #expect(replica.version == 9)
  }

  @Test func `an older snapshot is ignored`() throws {
    var replica = Samples.state {
      _ = $0.set(key: "a", value: [1])
      _ = $0.delete(key: "a")
    }
    replica.compact(upTo: 2)
    for (version, compacted) in [(1, 2), (2, 1), (1, 1)] as [(Version, Version)] {
      var section = HandMadeSection(isSnapshot: true, compacted: compacted, end: version)
      section.entries = [Samples.entry("a", "1", at: 1)]
      #expect(try replica.receive(section) == .refused)
      #expect(replica.entryCount == 0 && replica.progress == Progress(version: 2, compacted: 2))
    }
  }

  @Test func `an incomplete snapshot changes nothing`() throws {
    var replica = Samples.state { _ = $0.set(key: "a", value: [1]) }
    var section = HandMadeSection(
      isSnapshot: true,
      isComplete: false,
      compacted: 3,
      base: 1,
      end: 5
    )
    section.entries = [Samples.entry("b", "1", at: 5)]
    #expect(try replica.receive(section) == nil)
    #expect(replica.live.map(\.key) == ["a"] && replica.version == 1)
  }

  @Test func `a member tombstone keeps the member's identity, incarnation and address`() throws {
    let configuration = GossipConfiguration()
    #expect(
      configuration.memberTombstoneLimit == 4_096
        && configuration.memberTombstoneLifetime == .seconds(86_400)
    )
    var tombstones = MemberTombstones(
      limit: configuration.memberTombstoneLimit,
      lifetime: configuration.memberTombstoneLifetime
    )
    var record = Samples.record("ghost", generation: 4)
    record.status.merge(MemberStatus(incarnation: 6, state: .down))
    tombstones.add(record, isReplaced: false, now: .zero)
    let grave = try #require(tombstones.find(record.key))
    #expect(grave.id == record.id && grave.status.incarnation == 6)
    #expect(grave.key == record.key && grave.endpoint == record.endpoint)
  }
}
