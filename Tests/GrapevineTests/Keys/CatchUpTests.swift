import TestSupport
import GrapevineCore
import GrapevineTransport
import Testing

@testable import Grapevine

/// Tests slow watchers that have no `didMiss` of their own.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct CatchUpTests {
  /// Passes all events but gaps to a recorder.
  private struct Plain: Watcher {
    let recorder: Recorder

    func didJoin(_ member: MemberID) { recorder.didJoin(member) }
    func didLeave(_ member: MemberID) { recorder.didLeave(member) }
    func didGoDown(_ member: MemberID) { recorder.didGoDown(member) }
    func didSet(_ entry: Entry, of member: MemberID) { recorder.didSet(entry, of: member) }
    func didDelete(_ key: String, version: Version, of member: MemberID) {
      recorder.didDelete(key, version: version, of: member)
    }
  }

  @Test func `A blocked watcher gets the changes of keys and members later`() async throws {
    let nodes = try await makeCluster("a", "b", "c") { $0.watcherQueueLimit = 4 }
    let gate = Gate()
    let recorder = Recorder { _ in gate.pass() }
    let before = nodes[0].watch(Plain(recorder: recorder)).members
    try nodes[1].update((0..<20).map { .set("key-\($0)", to: "old") })
    try await eventually("the keys have come") { nodes[0].stateVersion(ofMember: "b") == 20 }
    try nodes[1].delete("key-19")
    try nodes[1].set("key-0", "new")
    let leaver = nodes[2].id
    try await nodes[2].leave()
    try await eventually("a knows all") {
      nodes[0].stateVersion(ofMember: "b") == 22 && nodes[0].liveMemberCount == 2
    }
    gate.open()
    try await eventually("the watcher knows all") {
      Mirror(before, recorder.notices) == Mirror(nodes[0].members)
        && recorder.events.contains(.left(leaver))
    }
    #expect(Mirror(before, recorder.notices).repetitions == [])
  }

  @Test func `A watcher that keeps falling behind ends with the right keys`() async throws {
    let nodes = try await makeCluster("a", "b") { $0.watcherQueueLimit = 2 }
    let recorder = Recorder { _ in RawPause.wait(.microseconds(200)) }
    let before = nodes[0].watch(Plain(recorder: recorder)).members
    var random = Xoshiro256(seed: 1)
    for round in 0..<300 {
      let keys = (0..<8).map { "key-\($0)-\(random.below(8))" }
      try nodes[1].update(
        keys.map { random.below(3) == 0 ? .delete(key: $0) : .set($0, to: "\(round)") }
      )
      if round % 5 == 0 { try await Task.sleep(for: .milliseconds(1)) }
    }
    try await eventually("the watcher knows all") {
      nodes[0].stateVersion(ofMember: "b") == nodes[1].localMember.version
        && Mirror(before, recorder.notices) == Mirror(nodes[0].members)
    }
    #expect(Mirror(before, recorder.notices).repetitions == [])
  }

  @Test func `A watcher that is removed while it catches up gets no more events`() async throws {
    let nodes = try await makeCluster("a", "b") { $0.watcherQueueLimit = 1 }
    let (gate, token) = (Gate(), Locked<WatchToken?>(nil))
    let recorder = Recorder { notice in
      gate.pass()
      if case .event(.keySet(_, let entry)) = notice, entry.key == "9" {
        token.withLock { $0 }?.cancel()
      }
    }
    token.withLock { $0 = nodes[0].watch(Plain(recorder: recorder)).token }
    try nodes[1].update((0..<20).map { .set("\($0)", to: "") })
    try await eventually("the keys have come") { nodes[0].stateVersion(ofMember: "b") == 20 }
    gate.open()
    try await eventually("the watcher has removed itself") { recorder.events.count >= 10 }
    // Watchers take turns on one thread.
    let later = Recorder()
    nodes[0].watch(later)
    try nodes[1].set("last", "")
    try await eventually("another watcher has run") { !later.events.isEmpty }
    #expect(recorder.events.count == 10)
  }

  @Test func `The difference has each change of a member, in the order of events`() {
    func member(_ name: String, _ generation: UInt64 = 1, _ state: String = "", _ keys: Entry...)
      -> Member
    {
      Member(
        id: MemberID(name: name, generation: generation),
        address: Endpoint(ipv4: 1, port: 1),
        version: keys.last?.version ?? 0,
        hasLeft: state == "left",
        isLeaving: state == "leaving",
        isDown: state == "down",
        expiry: nil,
        isSelf: state == "self",
        entries: keys
      )
    }
    let keys = ["kept", "compacted", "added"].enumerated().map {
      Entry(key: $1, value: [49], version: Version($0 + 1))
    }
    let old = [
      member("a", 1, "self"), member("b", 1, "down", keys[0], keys[1]), member("c"), member("d"),
      member("e", 1, "left"), member("f", 1, "", keys[0]), member("g", 1, "down"),
    ]
    let new = [
      member("a", 1, "self", keys[0]), member("b", 1, "leaving", keys[0], keys[2]),
      member("c", 1, "down"), member("f", 2, "", keys[0]), member("g", 1, "left"),
      member("h", 1, "left", keys[0]),
    ]
    #expect(
      IteratorSequence(Difference(from: old, to: new)).map(\.description) == [
        "d#1 is down", "d#1 expired", "e#1 expired", "b#1 is up", "b#1 set added=1@3",
        "b#1 deleted compacted@3", "b#1 is leaving", "c#1 is down", "f#2 replaced f#1",
        "f#2 set kept=1@1", "g#1 left", "h#1 joined", "h#1 set kept=1@1", "h#1 left",
      ]
    )
  }
}
