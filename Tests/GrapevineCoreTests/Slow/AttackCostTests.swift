import TestSupport
import GrapevineCore
import Testing

/// Tests that handling hostile input costs no more than sending it.
@Suite(.timeLimit(.minutes(1))) struct AttackCostTests {
  private let member = MemberID(name: "member", generation: 1)
  private let stranger = FakePeer()

  @Test func `raising the compaction bound step by step scans each entry only once`() {
    // This takes minutes if every step scans from the beginning.
    let count: Version = 100_000
    var state = VersionedState(hash: Samples.hash)
    for index in 0..<count { _ = state.set(key: "key-\(index)", value: [1]) }
    _ = state.delete(key: "key-0")
    for bound in 1...count { state.adopt(compacted: bound) }
    #expect(state.tombstoneCount == 1 && state.compacted == count)
    state.adopt(compacted: count + 1)
    #expect(state.tombstoneCount == 0 && state.entryCount == Int(count) - 1)
  }

  /// Sends `sections` on a new stream, and returns whether the engine aborted it.
  private func isEnded(_ engine: inout Engine, by sections: [[UInt8]]) -> Bool {
    let stream = engine.streamAccepted(from: FakePeer.endpoint, now: Engine.start)
    engine.hear(stream, stranger.hello())
    for section in sections { engine.hear(stream, stranger.frame(.delta, section)) }
    return engine.streamActions().contains(.abort(stream))
  }

  private func snapshot(of id: MemberID, _ end: Version) -> [UInt8] {
    HandMadeSection(isSnapshot: true, compacted: end, end: end).bytes(MemberKey(id))
  }

  @Test func `a stream may carry eight snapshots per member, with members in key order`() {
    var engine = Engine.alone()
    engine.hear(stranger.packet(.delta, [0] + FakePeer.section(of: member)))
    let eight = (1...8).map { snapshot(of: member, $0) }
    #expect(!isEnded(&engine, by: eight))
    #expect(engine.version(of: "member") == 8)
    #expect(isEnded(&engine, by: eight + [snapshot(of: member, 9)]))
    #expect(engine.version(of: "member") == 8)
    // Unknown members count for the order too, and a skipped member may not come later.
    var ids = [member, MemberID(name: "other", generation: 1)]
    ids.sort { MemberKey($0) < MemberKey($1) }
    #expect(!isEnded(&engine, by: ids.map { snapshot(of: $0, 10) }))
    #expect(isEnded(&engine, by: ids.reversed().map { snapshot(of: $0, 11) }))
  }

  @Test func `the retained ranges of a staged snapshot count against the state limit`() {
    let runs = (1...1_000 as ClosedRange<Version>).map { 2 * $0...2 * $0 }
    let section = HandMadeSection(
      isSnapshot: true,
      isComplete: false,
      base: 2_000,
      end: 3_000,
      retained: runs
    )
    var configuration = GossipConfiguration()
    configuration.remoteStateLimit = 16_000
    configuration.valueSizeLimit = 1_000
    var engine = Engine.alone("node", configuration)
    engine.hear(stranger.packet(.delta, [0] + FakePeer.section(of: member)))
    let before = engine.metrics.drops[.limit]
    #expect(!isEnded(&engine, by: [section.bytes(MemberKey(member))]))
    #expect(engine.metrics.drops[.limit] == before + 1)
    engine.checkInvariants()
  }

  @Test func `an overlong weight entry is ignored`() {
    var engine = Engine.alone()
    engine.hear(stranger.packet(.delta, [0] + FakePeer.section(of: member)))
    let digits = [UInt8](repeating: 0x30, count: 20) + [0x37]
    let entries = [
      StoredEntry(key: ReservedKeys.participant, value: digits, version: 1, isDeleted: false)
    ]
    let section = HandMadeSection(end: 1, entries: entries).bytes(MemberKey(member))
    engine.hear(stranger.packet(.delta, [0] + section))
    #expect(engine.member(named: "member", now: Engine.start)?.weight == 100)
  }
}
