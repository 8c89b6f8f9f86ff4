import GrapevineCore
import Testing

/// Tests how the state that a peer lacks is split into sections within size limits.
struct PendingSectionTests {
  private static func write(
    _ record: MemberRecord,
    _ owed: inout PendingSection,
    limit: Int = 1_000,
    share: Int = 1_000,
    entryLimit: Int = 1_000
  ) -> (outcome: SectionOutcome, bytes: [UInt8]) {
    var bytes: [UInt8] = []
    let outcome = record.write(
      &owed,
      to: &bytes,
      limit: limit,
      share: share,
      entryLimit: entryLimit,
      now: .zero
    )
    return (outcome, bytes)
  }

  private static func record(keyCount: Int, valueSize: Int = 40) -> MemberRecord {
    var record = Samples.record()
    for index in 0..<keyCount {
      _ = record.state.set(key: "key \(index)", value: Array(repeating: 7, count: valueSize))
    }
    return record
  }

  @Test func `every section respects a random size limit and makes progress`() throws {
    for seed in 0..<300 as Range<UInt64> {
      var random = Xoshiro256(seed: seed)
      var record = Self.record(keyCount: random.index(30), valueSize: random.index(60))
      if random.chance(1, outOf: 2), record.state.delete(key: "key 0") {
        // No entry has the highest version anymore.
        record.state.compact(upTo: record.state.version)
      }
      var owed = PendingSection.newMember(record.key)
      var replica = Samples.state()
      var log = ChangeLog(isRecording: false)
      let limit = 200 + random.index(500)
      var outcome = SectionOutcome.partial
      for _ in 0..<100 where outcome == .partial {
        let before = owed
        let part = Self.write(record, &owed, limit: limit, share: random.index(limit))
        outcome = part.outcome
        #expect(part.bytes.count <= limit)
        #expect(before != owed || outcome == .complete, "seed \(seed)")
        try replica.receive(part.bytes, log: &log)
        #expect(replica.version == owed.replica.version)
      }
      #expect(outcome == .complete && replica.text == record.state.text)
      let rest = Self.write(record, &owed)
      #expect(rest.outcome == .complete && rest.bytes.isEmpty)
    }
  }

  @Test func `an empty replica gets compacted state in several sections, without a snapshot`()
    throws
  {
    var record = Self.record(keyCount: 10)
    _ = record.state.delete(key: "key 9")
    record.state.compact(upTo: 11)
    var owed = PendingSection.newMember(record.key)
    let first = Self.write(record, &owed, limit: 300)
    #expect(first.outcome == .partial && owed.replica.compacted == 11)
    let second = Self.write(record, &owed)
    #expect(second.outcome == .complete)
    var replica = Samples.state()
    var log = ChangeLog(isRecording: false)
    try replica.receive(first.bytes + second.bytes, log: &log)
    #expect(replica.text == record.state.text && replica.progress == record.state.progress)
  }

  @Test func `one entry may exceed the section's byte share if it fits in the packet`() {
    let record = Self.record(keyCount: 2)
    var owed = PendingSection(key: record.key, replica: .none)
    let part = Self.write(record, &owed, share: 0)
    #expect(part.outcome == .partial && owed.replica.version == 1)
  }

  @Test func `an entry over the entry size limit needs a stream`() {
    let record = Self.record(keyCount: 1, valueSize: 100)
    let size = record.state.entry(at: 1)?.size(after: 0) ?? 0
    var owed = PendingSection(key: record.key, replica: .none)
    #expect(Self.write(record, &owed, entryLimit: size - 1).outcome == .needsStream)
    #expect(Self.write(record, &owed, entryLimit: size).outcome == .complete)
  }

  @Test func `nothing is written if the buffer is too small`() {
    let record = Self.record(keyCount: 1)
    var owed = PendingSection.newMember(record.key)
    let before = owed
    for limit in 0..<80 {
      let part = Self.write(record, &owed, limit: limit)
      #expect(part.bytes.count <= limit)
      guard part.bytes.isEmpty else { break }
      #expect(part.outcome == .bufferFull && owed == before)
    }
  }

  @Test func `a compaction without other changes is sent as a section without entries`() throws {
    var record = Self.record(keyCount: 2)
    _ = record.state.delete(key: "key 1")
    var replica = record.state
    record.state.compact(upTo: 3)
    var owed = PendingSection(key: record.key, replica: replica.progress)
    let part = Self.write(record, &owed)
    var log = ChangeLog(isRecording: true)
    try replica.receive(part.bytes, log: &log)
    #expect(part.outcome == .complete && log.changes.isEmpty && log.appliedCount == 0)
    #expect(replica.progress == record.state.progress && replica.text == record.state.text)
  }

  @Test func `an incomplete replica offers no snapshot`() throws {
    var owner = Self.record(keyCount: 3)
    _ = owner.state.delete(key: "key 0")
    _ = owner.state.set(key: "key 3", value: [])
    owner.state.compact(upTo: 4)
    var holder = Samples.record()
    let section = HandMadeSection(
      isComplete: false,
      compacted: 4,
      end: 5,
      horizon: 6,
      entries: [Samples.entry("key 3", "", at: 5)]
    )
    try holder.state.receive(section)
    var owed = PendingSection(key: owner.key, replica: Progress(version: 1, compacted: 0))
    #expect(Self.write(owner, &owed).outcome == .needsStream)
    let part = Self.write(holder, &owed)
    #expect(part.outcome == .complete && part.bytes.isEmpty)
  }
}
