import GrapevineCore
import GrapevineMaps
import GrapevineTesting
import TestNodes
import TestSupport
import Testing

@testable import Grapevine

@Suite(.inTurn, .timeLimit(.minutes(5))) struct MapFeedTests {
  @Test func `A late reader gets the confirmed writes of a replaced instance`() async throws {
    try await withTestCluster(size: 2, configure: tolerateStalls) { cluster in
      let (writer, rules) = (cluster.nodes[0], MapRules(name: "m", GossipConfiguration()))
      let reader = FeedReader(.prefix(rules.prefix), outlivesMembers: true, node: cluster.nodes[1])
      let map = try await writer.sharedMap(ClusterKey<Int>("m"), timeout: testTimeout)
      var replica = MapReplica(rules, wallMicroseconds: 1, now: .zero)
      try await map.set("merged", 1, timeout: testTimeout)
      try await map.merge(map.snapshot(), timeout: testTimeout)
      try await map.set("single", 2, timeout: testTimeout)
      cluster.crash(writer)
      let successor = try await cluster.add(named: writer.name)
      try await cluster.until(timeout: testTimeout) {
        cluster.nodes[0].members.contains { $0.id == successor.id }
      }
      for case .ended(_, let entries) in reader.read(known: []) {
        replica.read(last: entries, now: .zero)
      }
      #expect(replica.content.sorted.map(\.key.name) == ["merged", "single"])
    }
  }
}
