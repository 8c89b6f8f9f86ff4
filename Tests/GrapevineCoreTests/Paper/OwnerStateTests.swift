import GrapevineCore
import Testing

/// Tests the rules for changes to a node's own state.
///
/// See docs/internals/replication.md#state.
struct OwnerStateTests {
  @Test func `setting an unchanged value is a no-op, and any other set gets the next version`() {
    var state = Samples.state()
    let first = state.set(key: "a", value: [1])
    #expect(first && state.version == 1 && state.find("a")?.version == 1)
    let again = state.set(key: "a", value: [1])
    #expect(!again && state.version == 1)
    let other = state.set(key: "a", value: [2])
    #expect(other && state.version == 2 && state.find("a")?.version == 2)
    #expect(state.entry(at: 1) == nil && state.entryCount == 1)
  }

  @Test func `deleting a live key leaves a tombstone, and any other delete is a no-op`() {
    var state = Samples.state { _ = $0.set(key: "a", value: [1]) }
    let unknown = state.delete(key: "b")
    #expect(!unknown && state.version == 1)
    let known = state.delete(key: "a")
    #expect(known && state.find("a")?.isDeleted == true && state.find("a")?.version == 2)
    let again = state.delete(key: "a")
    #expect(!again && state.version == 2)
  }

  @Test func `setting an empty value after a delete is a real change`() {
    var state = Samples.state {
      _ = $0.set(key: "a", value: [])
      _ = $0.delete(key: "a")
    }
    let isChange = state.set(key: "a", value: [])
    #expect(isChange && state.live == [Entry(key: "a", value: [], version: 3)])
  }

  /// This must hold whether or not the replica has seen the deletion.
  @Test func `a replica applies an empty value that was set after a delete`() throws {
    for replicaHasSeenDeletion in [false, true] {
      var owner = Samples.record()
      _ = owner.state.set(key: "a", value: [1])
      var replica = owner.state
      _ = owner.state.delete(key: "a")
      if replicaHasSeenDeletion { replica = owner.state }
      _ = owner.state.set(key: "a", value: [])
      var owed = PendingSection(key: owner.key, replica: replica.progress)
      var bytes: [UInt8] = []
      _ = owner.write(&owed, to: &bytes, limit: 500, share: 500, entryLimit: 500, now: .zero)
      var log = ChangeLog(isRecording: true)
      try replica.receive(bytes, log: &log)
      let entry = Entry(key: "a", value: [], version: 3)
      #expect(replica.live == [entry] && log.changes == [.set(entry)])
    }
  }

  @Test func `a batch gets consecutive versions`() throws {
    var engine = Self.engine()
    let version = try engine.update(
      [.set("a", to: "1"), .set("b", to: "1"), .delete(key: "a"), .set("b", to: "1")],
      now: .zero
    )
    #expect(version == 3)
    let entries = engine.localMember(now: .zero).allEntries
    #expect(entries.map(\.description) == ["b=1@2", "a deleted@3"])
  }

  @Test func `reserved keys can't be written by users`() {
    var engine = Self.engine()
    let key = ReservedKeys.prefix + "x"
    for change in [Change.set(key, to: "1"), .delete(key: key)] {
      #expect(throws: StateError.reservedKey(key: key)) {
        try engine.update([.set("a", to: "1"), change], now: .zero)
      }
    }
    #expect(engine.localMember(now: .zero).version == 0, "a batch is applied whole or not at all")
  }

  @Test func `a node does not apply a delta about its own state`() throws {
    var engine = Self.engine()
    _ = try engine.update([.set("a", to: "1")], now: .zero)
    let id = engine.localID
    var bytes: [UInt8] = []
    PacketHeader(kind: .delta, label: 0, sender: MemberKey(rawValue: 5)).write(to: &bytes)
    bytes.append(Delta.Flags.final.rawValue)
    bytes += HandMadeSection(base: 1, end: 2, entries: [Samples.entry("a", "2", at: 2)])
      .bytes(MemberKey(id))
    engine.hear(bytes, from: Samples.endpoint, now: .zero)
    engine.checkInvariants()
    let member = engine.localMember(now: .zero)
    #expect(member.entries.map(\.text) == ["1"] && member.version == 1)
    #expect(member.generation > id.generation, "an earlier life has written more")
  }

  private static func engine() -> Engine {
    Engine(
      id: MemberID(name: "own", generation: 1),
      endpoint: Endpoint(ipv4: 0x0A00_0001, port: 7_000),
      configuration: GossipConfiguration(),
      seed: 1,
      now: .zero
    )
  }
}
