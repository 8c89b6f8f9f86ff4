import TestNodes
import TestSupport
import Grapevine
import Testing

/// Tests reachability checks over UDP, TCP and relays, on real sockets.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct ReachabilityTests {
  @Test func `a healthy member is reachable over UDP, TCP and relays`() async throws {
    let nodes = try await makeCluster("a", "b", "c", "d", adjust: stopTimers)
    try await eventually("a knows all") { nodes[0].liveMemberCount == 4 }
    let found = try await nodes[0].reachability(of: "b", timeout: testTimeout)
    #expect(found.isFull && found.id == nodes[1].id)
    #expect(found.relays.count == 2 && Set(found.reachedBy) == Set(found.relays))
    #expect(found.packets.map { $0 > .zero && $0 < testTimeout } == true)
    #expect(nodes[0].metrics.peers[0].roundTrip != nil)
    #expect("\(found)".hasPrefix("\(nodes[1].id): packets "))
  }

  @Test(.slow) func `a member without a direct path is reachable through a relay`() async throws {
    // At the usual short interval, a busy machine leaves the relay too little time.
    let nodes = try await makeCluster("a", "b", "c") { $0.gossip.interval = .seconds(1) }
    try await eventually("a knows all") { nodes[0].liveMemberCount == 3 }
    nodes[0].setUnreachable([nodes[1].address])
    let found = try await nodes[0].reachability(of: "b", timeout: .seconds(3))
    #expect(found.packets == nil && found.stream == nil)
    #expect(found.reachedBy == [nodes[2].id] && found.relays == [nodes[2].id])
    #expect(found.silence != nil)
  }

  @Test func `a check throws for an unknown member, on cancellation and on close`() async throws {
    let nodes = try await makeCluster("a", "b", adjust: stopTimers)
    for name in ["a", "nobody", ""] {
      let error = await #expect(throws: NodeError.self) {
        try await nodes[0].reachability(of: name)
      }
      #expect(error?.code == .unknownMember && error?.value == name)
    }
    let task = Task {
      nodes[0].setUnreachable([nodes[1].address])
      return try await nodes[0].reachability(of: "b", timeout: .seconds(600))
    }
    task.cancel()
    let cancelled = await #expect(throws: NodeError.self) { try await task.value }
    #expect(cancelled?.code == .cancelled)
    let waiting = Task { try await nodes[0].reachability(of: "b", timeout: .seconds(600)) }
    await Task.yield()
    nodes[0].close()
    let closed = await #expect(throws: NodeError.self) { try await waiting.value }
    #expect(closed?.code == .closed)
  }
}
