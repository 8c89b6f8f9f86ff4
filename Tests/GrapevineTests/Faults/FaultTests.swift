import TestSupport
import Grapevine
import GrapevineTransport
import Testing

/// Tests the faults that evaluations inject, because loopback has none of its own.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct FaultTests {
  private func failure(of node: Node, joining other: Node) async -> AddressFailure? {
    do {
      try await node.join([other.address.description])
      return nil
    } catch {
      return error.failures.first
    }
  }

  @Test func `Joining a silenced node times out, and joining a closed node is refused`()
    async throws
  {
    let silent = try makeNode("silent")
    let other = try makeNode("other") { $0.gossip.streamTimeout = .milliseconds(100) }
    silent.fallSilent()
    #expect(await failure(of: other, joining: silent)?.reason == .notJoined(.timedOut))
    #expect(other.memberCount == 1)
    silent.close()
    let patient = try makeNode("patient")
    // A child process that another test is spawning holds a copy of the socket until it calls exec.
    var reason = await failure(of: patient, joining: silent)?.reason
    for _ in 0..<20 where reason != .notJoined(.refused) {
      reason = await failure(of: patient, joining: silent)?.reason
    }
    #expect(reason == .notJoined(.refused))
  }

  @Test func `A silenced node stays readable, sends nothing, and frees its port on close`()
    async throws
  {
    let nodes = try await makeCluster("a", "b")
    nodes[0].fallSilent()
    let sent = nodes[0].metrics.packetsOut
    try nodes[0].set("key", "unheard")
    #expect(nodes[0].liveMemberCount == 2)
    let otherSent = nodes[1].metrics.packetsOut
    try await eventually("the other goes on") { nodes[1].metrics.packetsOut > otherSent + 5 }
    #expect(nodes[0].metrics.packetsOut == sent)
    #expect(nodes[1].text(of: "key", member: "a") == nil)
    let address = nodes[0].address.description
    nodes[0].close()
    nodes[0].close()
    let next = try bindingAgain { try makeNode("next") { $0.bind = address } }
    #expect(try await next.join([nodes[1].address.description]) == ["b"])
  }

  @Test func `An address marked unreachable gets no packets until the mark is cleared`()
    async throws
  {
    let nodes = try await makeCluster("a", "b")
    nodes[0].setUnreachable([nodes[1].address])
    nodes[1].setUnreachable([nodes[0].address])
    try nodes[0].set("key", "value")
    let sent = nodes[0].metrics.packetsOut
    try await eventually("a sends in vain") { nodes[0].metrics.packetsOut > sent + 5 }
    #expect(nodes[1].text(of: "key", member: "a") == nil)
    for node in nodes { node.setUnreachable([]) }
    try await eventually("b hears of it") { nodes[1].text(of: "key", member: "a") == "value" }
  }

  @Test func `A dropped packet leaves no bytes in the outbox`() {
    let (near, far) = (Endpoint(ipv4: 1, port: 1), Endpoint(ipv4: 2, port: 1))
    var loss: SendLoss? = SendLoss()
    loss?.unreachable = [far]
    var packets = (0..<6).map { byte in (byte % 2 == 0 ? far : near, [UInt8(byte), UInt8(byte)]) }
    let outbox = DatagramOutbox()
    while outbox.append({ arena in
      loss.next(into: &arena) { bytes in
        guard !packets.isEmpty else { return nil }
        let (destination, packet) = packets.removeFirst()
        bytes += packet
        return destination
      }
    }) {}
    #expect(outbox.count == 3 && loss?.count == 3)
    var sent: [[UInt8]] = []
    outbox.forEach { destination, bytes in
      #expect(destination == near)
      sent.append(bytes.withUnsafeBufferPointer { Array($0) })
    }
    #expect(sent == [[1, 1], [3, 3], [5, 5]])
  }

  @Test func `Joining an address marked unreachable times out`() async throws {
    let target = try makeNode("target")
    let node = try makeNode("node") { $0.gossip.streamTimeout = .milliseconds(100) }
    node.setUnreachable([target.address])
    #expect(await failure(of: node, joining: target)?.reason == .notJoined(.timedOut))
    node.setUnreachable([])
    // A stall can make a join miss the short timeout.
    var names: [String]?
    while names == nil {
      do {
        names = try await node.join([target.address.description])
      } catch {
        try #require(error.failures.map(\.reason) == [.notJoined(.timedOut)])
      }
    }
    #expect(names == ["target"])
  }
}
