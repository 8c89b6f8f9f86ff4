import Grapevine
import GrapevineCore
import GrapevineEncryption
import GrapevineTesting
import GrapevineTransport
import Testing

extension EncryptionTests {
  /// Tests encrypted requests that a relay forwards on the requester's behalf.
  @Suite(.nodesStay) struct Relays {
    @Test(arguments: [false, true])
    func `Replication waits and locks route around a broken link when encrypted`(isOneWay: Bool)
      async throws
    {
      let network = MemoryNetwork()
      let ring = try TestKeyring(.random())
      let nodes = try await makeCluster("a", "b", "c") { configuration in
        configuration.bind = ":7000"
        configuration.memoryNetwork = network
        configuration.sealer = ring
        configuration.gossip.lockGrace = .milliseconds(100)
      }
      let (first, last) = (nodes[0].address, nodes[2].address)
      _ = network.cut(MemoryCut(near: [first], far: [last], isOneWay: isOneWay))
      for node in [nodes[0], nodes[2]] {
        let version = try node.set("key", "value")
        #expect(try await node.waitForReplication(timeout: .seconds(30)) == version)
        try await node.withLocks(prefix: "test") { ring in
          _ = try await ring.lock("key", timeout: .seconds(30))
        }
      }
      for node in nodes {
        let metrics = try #require(node.sealingMetrics)
        #expect(metrics.refusedPackets.total == 0 && metrics.packetsTakenPlain == 0)
      }
      #expect(nodes[0].metrics.requestsOut > 0 && nodes[1].metrics.requestsIn > 0)
    }
  }
}
