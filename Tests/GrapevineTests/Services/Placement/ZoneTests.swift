import Grapevine
import GrapevineCore
import GrapevineSharding
import GrapevineTesting
import TestSupport
import TestNodes
import Testing

@Suite(.inTurn, .timeLimit(.minutes(5))) struct ZoneTests {
  @Test(arguments: [
    "", " ", "eu west", "a/b", "zürich", "a\u{1b}", String(repeating: "a", count: 64),
  ])
  func `A bad name is refused`(zone: String) throws {
    var configuration = Node.Configuration()
    configuration.zone = zone
    #expect(throws: InvalidConfiguration(name: "zone", value: zone, rule: ZoneName.rule)) {
      try configuration.validate()
    }
    #expect(throws: VirtualClusterError.self) { try VirtualCluster().start("a", zone: zone) }
  }

  @Test func `Members, views and sharders know the zones`() async throws {
    let zones: [String: String] = ["node-1": "a\n", "node-2": "a", "node-3": "b"]
    let configure: @Sendable (inout Node.Configuration) -> Void = {
      stopTimers(&$0)
      $0.zone = zones[$0.name ?? ""]
    }
    try await withTestCluster(size: 4, configure: configure) { cluster in
      let (node, key) = (cluster.nodes[2], ClusterKey<Int>("key"))
      for node in cluster.nodes {
        try node.set(key, 1)
        try await node.changeShardState(to: .participant, timeout: testTimeout)
      }
      #expect(node.members.map(\.zone) == ["a", "a", "b", nil])
      #expect(node.members.allSatisfy { $0.entries.count == 1 })
      #expect(node.view(of: key).current.map(\.zone) == ["a", "a", "b", nil])
      let owners = try node.attach(Rendezvous<Peer>())
        .owners(of: ShardKey("key"), count: 3, for: .read, acrossZones: true, preferring: node.zone)
      #expect(owners[0].isSelf && Set(owners.map(\.zone)) == ["a", "b", nil])
    }
  }

  @Test func `A majority in one zone gets a warning`() async throws {
    let (warnings, zones) = (Warnings(), ["node-1": "a", "node-2": "b", "node-3": "a"])
    let configure: @Sendable (inout Node.Configuration) -> Void = {
      warnings.configure(&$0)
      $0.zone = zones[$0.name ?? ""]
    }
    try await withTestCluster(size: 3, configure: configure) { cluster in
      cluster.run { node in
        try await node.lead("job", majorityOf: 3) { _ in try await Task.sleep(for: testTimeout) }
      }
      try await cluster.until(timeout: testTimeout) {
        warnings.count(of: "a majority depends on one zone") > 0
      }
    }
  }
}
