import GrapevineSharding
import Testing

struct ChangedRingTests {
  private struct Server: ShardPeer, Equatable {
    let name: String
    let state: PeerState
    let weight: Int
  }

  @Test func `a ring that has had other peers places keys like a new one`() throws {
    let empty = try HashRing<Server>(tokensPerNode: 8)
    var ring = empty
    for step in 0..<100 {
      let servers: [Server] = (0..<6).compactMap { index in
        let choice = ShardKey("\(step) \(index)").rawValue % 6
        let state: PeerState = choice == 2 ? .terminating : .participant
        return choice < 2
          ? nil : Server(name: "\(index)", state: state, weight: choice == 3 ? 50 : 100)
      }
      var fresh = empty
      fresh.replacePeers(with: servers)
      ring.replacePeers(with: servers)
      for operation: ShardOperation in [.read, .readWrite] {
        #expect(ring.difference(to: fresh, for: operation).moves.isEmpty)
        let (key, count) = (ShardKey("\(step)"), fresh.eligibleCount(for: operation))
        let owners = try fresh.owners(of: key, count: count, for: operation)
        #expect(try ring.owners(of: key, count: count, for: operation) == owners)
      }
    }
  }
}
