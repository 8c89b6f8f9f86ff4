import TestSupport
import Grapevine
import GrapevineTesting
import GrapevineTransport
import TestNodes
import Testing

/// Real nodes on an in-memory network.
@Suite(.inTurn, .serialized) struct MemoryNodeTests {
  @Test func `eight nodes form a cluster, and a change reaches all of them`() async throws {
    try await withTestCluster(size: 8, configure: keepConnections) { cluster in
      let nodes = cluster.nodes
      #expect(nodes.map(\.address.description) == (1...8).map { "10.0.0.\($0):7000" })
      try nodes[0].set("role", "web")
      try await eventually("all know the role") {
        nodes.allSatisfy { $0.text(of: "role", member: "node-1") == "web" }
      }
      try await eventually("a datagram is delivered") { cluster.network.counts.delivered > 0 }
      #expect(cluster.network.counts.cutOff == 0)
    }
  }

  @Test(arguments: [("127.0.0.1", "200"), ("10.9.9.9", "403")])
  func `a local status page answers only loopback clients`(source: String, code: String)
    async throws
  {
    try await withTestCluster(size: 1) {
      $0.statusPage = .local
      keepConnections(&$0)
    } _: { cluster in
      let client = try #require(Endpoint(address: source, port: 0))
      let end = cluster.network.connect(to: cluster.nodes[0].address, from: client)
      let connection = MemoryConnection(end)
      try await connection.write(Array("GET /status HTTP/1.1\nHost: localhost\n\n".utf8))
      #expect(try await connection.read(atMost: 12) == Array("HTTP/1.1 \(code)".utf8))
    }
  }

  @Test func `a closed node is declared down, and its address refuses connections`() async throws {
    try await withTestCluster(size: 8, configure: keepConnections) { cluster in
      let (first, last) = (cluster.nodes[0], cluster.nodes[7])
      let address = last.address.description
      last.close()
      try await eventually("all call it down") {
        cluster.nodes.allSatisfy { $0.member(named: "node-8")?.isDown == true }
      }
      let failure = await #expect(throws: NodeError.self) { try await first.join([address]) }
      #expect(failure?.failures.map(\.reason) == [.notJoined(.refused)])
      // Members still send datagrams to that address for a while, and no socket receives them.
      try await eventually("a datagram is unclaimed") { cluster.network.counts.unclaimed > 0 }
      let next = try makeNode("node-8", on: cluster.network) {
        keepConnections(&$0)
        $0.bind = address
      }
      defer { next.close() }
      #expect(next.address == last.address)
      try await next.join([first.address.description])
      try await eventually("the next process is known") {
        cluster.nodes[3].member(named: "node-8")?.id == next.id
      }
    }
  }

  @Test func `all members report a node that leaves as left`() async throws {
    try await withTestCluster(size: 4, configure: stopTimers) { cluster in
      _ = try await cluster.nodes[3].leave(drain: .zero)
      try await eventually("all see that it has left") {
        cluster.nodes.allSatisfy { $0.member(named: "node-4")?.hasLeft == true }
      }
    }
  }

  @Test(.slow) func `both sides detect a partition, and converge after it heals`() async throws {
    try await withTestCluster(size: 8, configure: keepConnections) { cluster in
      let nodes = cluster.nodes
      let cut = cluster.network.cut(
        MemoryCut(near: Set(nodes[..<4].map(\.address)), far: nil, isOneWay: false)
      )
      try await eventually("each side sees itself alone") {
        nodes.allSatisfy { $0.liveMemberCount == 4 }
      }
      #expect(cluster.network.counts.cutOff > 0)
      try nodes[0].set("side", "left")
      try await eventually("its own side knows") {
        nodes[3].text(of: "side", member: "node-1") == "left"
      }
      #expect(nodes[7].text(of: "side", member: "node-1") == nil)
      cluster.network.heal(cut)
      try await eventually("all know all again") {
        cluster.isWhole && nodes[7].text(of: "side", member: "node-1") == "left"
      }
    }
  }

  @Test func `updates bypass a one-way cut between two nodes`() async throws {
    try await withTestCluster(size: 3, configure: keepConnections) { cluster in
      let (first, second) = (cluster.nodes[0], cluster.nodes[1])
      _ = cluster.network.cut(
        MemoryCut(near: [first.address], far: [second.address], isOneWay: true)
      )
      let cutOff = cluster.network.counts.cutOff
      try await eventually("something is lost") { cluster.network.counts.cutOff > cutOff + 10 }
      // The third node relays between the two, so no member stays down.
      try first.set("said", "around")
      try await eventually("it gets there") {
        second.text(of: "said", member: "node-1") == "around" && cluster.isWhole
      }
      cluster.network.healAll()
    }
  }

  @Test func `a value too large for a datagram replicates over a stream`() async throws {
    try await withTestCluster(size: 3) {
      keepConnections(&$0)
      $0.gossip.valueSizeLimit = 1 << 20
    } _: { cluster in
      let value = [UInt8]((0..<600_000).map { UInt8(truncatingIfNeeded: $0 &* 31 &+ $0 >> 8) })
      try cluster.nodes[0].set("large", value)
      try await eventually("all hold it") {
        cluster.nodes.allSatisfy { $0.value(of: "large", member: "node-1") == value }
      }
    }
  }

  @Test func `nodes without UDP form a cluster using only streams`() async throws {
    try await withTestCluster(size: 4) {
      keepConnections(&$0)
      $0.transport = .streams
    } _: { cluster in
      let cut = cluster.network.cut(
        MemoryCut(near: [cluster.nodes[3].address], far: nil, isOneWay: false)
      )
      try await eventually("one is cut off") { cluster.nodes[0].liveMemberCount == 3 }
      cluster.network.heal(cut)
      try await eventually("all know all again") { cluster.isWhole }
      let counters = cluster.network.counts
      #expect(counters.delivered + counters.cutOff + counters.unclaimed == 0)
    }
  }

  @Test func `two networks with the same addresses are isolated from each other`() async throws {
    try await withTestCluster(size: 3, configure: stopTimers) { first in
      try await withTestCluster(size: 2, configure: stopTimers) { second in
        #expect(first.nodes[1].address == second.nodes[1].address)
        try first.nodes[0].set("network", "first")
        try second.nodes[0].set("network", "second")
        try await eventually("each knows its own") {
          first.nodes.allSatisfy { $0.text(of: "network", member: "node-1") == "first" }
            && second.nodes.allSatisfy { $0.text(of: "network", member: "node-1") == "second" }
            && first.isWhole && second.isWhole
        }
      }
    }
  }

  @Test(.slow) func `64 nodes on one event loop form a cluster`() async throws {
    let loop = try Node.Loop()
    let network = MemoryNetwork()
    let nodes = try (0..<64).map { index in
      try makeNode("node-\(index)", on: network) {
        $0.loop = loop
        $0.gossip.interval = .milliseconds(200)
      }
    }
    defer { for node in nodes { node.close() } }
    for node in nodes.dropFirst() { try await node.join([nodes[0].address.description]) }
    try await eventually("all know all") { nodes.allSatisfy { $0.liveMemberCount == 64 } }
  }

  @Test func `a cut takes whole hosts or single ports, and refuses a name`() throws {
    let network = MemoryNetwork()
    let other: Endpoint = try #require(Endpoint("10.0.0.9:1"))
    let addresses: [Endpoint] = ["10.0.0.1:1", "10.0.0.2:1", "10.0.0.2:2"].compactMap {
      Endpoint($0)
    }
    try network.cut(["10.0.0.1", "10.0.0.2:1"])
    #expect(addresses.map { network.connects($0, other) } == [false, false, true])
    network.healAll()
    #expect(throws: TestClusterError.self) { try network.cut(["10.0.0.1", "web-1"]) }
    #expect(addresses.allSatisfy { network.connects($0, other) })
  }

  @Test func `an in-memory node opens no real sockets`() async throws {
    // Other tests open sockets too, but real ones for these nodes would add 16 in each attempt.
    try await eventually("eight nodes add no socket") {
      let (network, before) = (MemoryNetwork(), socketCount())
      let nodes = (0..<8).compactMap { try? makeNode("node-\($0)", on: network) }
      defer { for node in nodes { node.close() } }
      return nodes.count == 8 && socketCount() == before
    }
  }

  @Test
  func `the network assigns unique addresses, and rejects conflicts with a descriptive error`()
    throws
  {
    let network = MemoryNetwork()
    func start(_ bind: String) throws -> Node {
      try makeNode("node", on: network) { $0.bind = bind }
    }
    let first = try start("10.0.0.2:7000")
    defer { first.close() }
    #expect(first.address.description == "10.0.0.2:7000")
    #expect(throws: NodeError.self) { try start("10.0.0.2:7000") }
    do {
      _ = try start("10.0.0.2:7000")
    } catch let error as NodeError {
      #expect(error.code == .addressInUse)
      #expect(error.description.contains("bind 10.0.0.2:7000"))
    }
    let chosen = try [start("10.0.0.2:0"), start("10.0.0.2:0"), start("[fd00::1]:0")]
    #expect(Set(chosen.map(\.address)).count == 3)
    #expect(chosen.allSatisfy { $0.address.port >= 49_152 })
    let hosts = try [start(":7000"), start("0.0.0.0:7000"), start("[::]:0")]
    // 10.0.0.2 is already in use.
    let expected = ["10.0.0.1", "10.0.0.3", "10.0.0.4"]
    #expect(
      hosts.map { "\($0.address)".split(separator: ":").first.map(String.init) } == expected
    )
    var configuration = Node.Configuration()
    configuration.logSink = nil
    configuration.use(network)
    configuration.sockets = BoundSockets(datagrams: -1, listener: -1)
    let error = #expect(throws: NodeError.self) { try Node(configuration) }
    #expect(error?.code == .invalidConfiguration)
    #expect(error?.reason.contains("memory network") == true)
    for node in chosen + hosts { node.close() }
  }
}
