import GrapevineCore
import GrapevineTesting
import TestSupport
import TestNodes
import Testing

@testable import Grapevine

@Suite(.inTurn, .timeLimit(.minutes(5))) struct ManyViewsTests {
  @Test func `A key or a member's status reaches only the views that contain it`() {
    let (router, member) = (ViewRouter(), MemberID(name: "a", generation: 1))
    let feeds = ["", "1", "1/", "1/é", "1/e", "1/éa", "2/"].map { ViewFeed(.prefix($0)) }
    func changed() -> [Int] { feeds.indices.filter { feeds[$0].drainChanges()?.isEmpty == false } }
    for feed in feeds { router.add(feed) }
    _ = changed()
    router.collect(.joined(member))
    #expect(changed().isEmpty)
    router.collect(.keySet(member, Entry(key: "1/é", value: [], version: 1)))
    #expect(changed() == [0, 1, 2, 3])
    router.remove(feeds[1])
    router.collect(.down(member))
    #expect(changed() == [0, 2, 3])
  }

  @Test(arguments: [0, 1_000]) func `A larger view tracks more changes`(size: Int) {
    let feed = ViewFeed(.prefix(""))
    feed.recordSize(size)
    _ = feed.drainChanges()
    for excess in 0...1 {
      let keys = (0..<size + ViewFeed.spareLimit + excess).map { "\($0)" }
      // The second wake-up frees the obsolete changes.
      #expect((keys + keys).count { feed.record($0, of: "a") } == 1 + excess)
      #expect((feed.drainChanges() == nil) == (excess > 0))
    }
  }

  @Test func `Batches of any size keep a view sorted, and leave earlier snapshots alone`() {
    let member = MemberID(name: "a", generation: 1)
    var (random, index) = (SeededRandom(seed: 1), ViewIndex<Version>(prefixSize: 0))
    var model: [String: Version] = [:]
    for version in 1...Version(60) {
      let (earlier, before, deletedShare) = (index.snapshot, model, random.below(5))
      let keys = Set((0..<1 << random.below(12)).map { _ in "\(random.below(600))" }).sorted(by: >)
      let entries = keys.map {
        Entry(key: $0, value: [], version: version, isDeleted: random.below(4) < deletedShare)
      }
      for entry in entries { model[entry.key] = entry.isDeleted ? nil : version }
      index.apply(entries, of: member) { entry, _ in entry.version }
      for (snapshot, model) in [(earlier, before), (index.snapshot, model)] {
        #expect(snapshot.map(\.key) == model.keys.sorted() && snapshot.count == model.count)
        #expect(snapshot.allSatisfy { model[$0.key] == $0.value })
      }
      #expect(index.snapshot.changes(since: earlier).added.count == entries.count { !$0.isDeleted })
    }
  }

  @Test func `New views match the keys after random changes`() async throws {
    try await withTestCluster(size: 1) { cluster in
      let (node, keys) = (cluster.nodes[0], ClusterKey<Int>(""))
      let all = node.view(withPrefix: keys)
      var (random, model) = (SeededRandom(seed: 1), [String: Int]())
      for step in 0..<1_500 {
        let (key, prefix) = ("\(random.below(200))", "\(random.below(25))")
        model[key] = random.below(1_200) < step ? nil : step
        try node.update([model[key] == nil ? .delete(keys[key]) : .set(keys[key], to: step)])
        let expected = model.filter { $0.key.hasPrefix(prefix) }.values.sorted()
        #expect(node.view(withPrefix: keys[prefix]).current.values.sorted() == expected)
      }
      #expect(all.current.count == model.count)
    }
  }

  @Test func `A view that begins while a member is down shows it when it returns`() async throws {
    try await withTestCluster(size: 2, configure: detectSilenceQuickly) { cluster in
      let (node, other, users) = (cluster.nodes[0], cluster.nodes[1], ClusterKey<Int>("user/"))
      try other.set(users["bob"], 1)
      try await cluster.until(timeout: testTimeout) {
        node.text(of: "user/bob", member: other.name) != nil
      }
      cluster.cut([other])
      try await cluster.until(timeout: testTimeout) { node.liveMemberCount == 1 }
      let views = [node.view(withPrefix: users), node.view(of: users["bob"])]
      #expect(views.allSatisfy { $0.current.isEmpty })
      cluster.heal()
      try await cluster.until(timeout: testTimeout) {
        views.allSatisfy { $0.current.values == [1] }
      }
    }
  }
}
