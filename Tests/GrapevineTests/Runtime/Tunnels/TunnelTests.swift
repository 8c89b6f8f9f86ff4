import TestNodes
import TestSupport
import Glibc
import Grapevine
import GrapevineCore
import GrapevineEncryption
import GrapevineTransport
import Testing

/// Tests TCP-only nodes on real sockets.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct TunnelTests {
  /// Returns the UDP ports that are bound in this network namespace.
  private func datagramPorts() throws -> Set<UInt16> {
    var ports: Set<UInt16> = []
    for name in ["udp", "udp6"] {
      let file = try #require(fopen("/proc/self/net/\(name)", "re"))
      defer { fclose(file) }
      var line = [CChar](repeating: 0, count: 512)
      while fgets(&line, CInt(line.count), file) != nil {
        let text = String(decoding: line.prefix { $0 != 0 }.map(UInt8.init), as: UTF8.self)
        let words = text.split(separator: " ")
        guard words.count > 1, let digits = words[1].split(separator: ":").last else { continue }
        if let port = UInt16(digits, radix: 16) { ports.insert(port) }
      }
    }
    return ports
  }

  private func makeNodes(
    _ names: String...,
    adjust: (inout Node.Configuration) -> Void = { _ in }
  ) async throws -> [Node] {
    var nodes: [Node] = []
    for name in names {
      let node = try makeNode(name) {
        $0.transport = .streams
        keepConnections(&$0)
        adjust(&$0)
      }
      if let first = nodes.first { try await node.join([first.address.description]) }
      nodes.append(node)
    }
    try await eventually("all know all") {
      nodes.allSatisfy { $0.liveMemberCount == nodes.count }
    }
    return nodes
  }

  @Test func `Eight nodes without UDP sockets form a cluster`() async throws {
    let usual = try makeNode("usual")
    let nodes = try await makeNodes("a", "b", "c", "d", "e", "f", "g", "h") {
      // Under a sanitizer, eight quicker nodes take more than two processors.
      $0.gossip.interval = .milliseconds(250)
    }
    let ports = try datagramPorts()
    #expect(ports.contains(usual.address.port))
    for node in nodes { #expect(!ports.contains(node.address.port)) }
    for node in nodes { try node.set("of", node.id.name) }
    try nodes[0].set("large", [UInt8](repeating: 3, count: 200_000))
    try await eventually("all hold all") {
      nodes.allSatisfy { node in
        nodes.allSatisfy { node.text(of: "of", member: $0.id.name) == $0.id.name }
          && node.member(named: "a")?["large"]?.count == 200_000
      }
    }
    try await eventually("all agree") {
      nodes.allSatisfy { $0.fingerprint == nodes[0].fingerprint }
    }
    try await eventually("all have tunnels in both directions") {
      nodes.map(\.transportMetrics).allSatisfy { $0.tunnelsOpened > 0 && $0.tunnelsAccepted > 0 }
    }
    for node in nodes {
      let counts = node.transportMetrics
      #expect(counts.tunnelsMalformed == 0 && counts.tunnelsTimedOut == 0, "\(counts)")
    }
    // Both packets and streams work in both directions.
    #expect(try await nodes[3].reachability(of: "f", timeout: testTimeout).isFull)
    try await eventually("an observer of h would see its exit") {
      nodes[7].runtime.inspectEngine { engine, _ in engine.livenessCounts.held > 0 }
    }
    nodes[7].close()
    try await eventually("the crash is known") {
      nodes[..<7].allSatisfy { $0.member(named: "h")?.isDown == true }
    }
    #expect(try await nodes[6].leave().acknowledged.isEmpty == false)
    try await eventually("the leaving is known") {
      nodes[..<6].allSatisfy { $0.liveMemberCount == 6 }
    }
  }

  @Test(.ipv6) func `TCP-only nodes form a cluster over IPv6 on a shared loop`() async throws {
    let loop = try Node.Loop()
    let nodes = try await makeNodes("a", "b", "c") {
      $0.bind = "[::1]:0"
      $0.loop = loop
    }
    try nodes[0].set("key", "value")
    try await eventually("all hold it") {
      nodes.allSatisfy { $0.text(of: "key", member: "a") == "value" }
    }
  }

  @Test func `Injected cuts and packet loss apply to tunnels, and replication recovers`()
    async throws
  {
    let nodes = try await makeNodes("a", "b") { $0.sendLoss = SendLoss(rate: 0.3, seed: 5) }
    nodes[0].setUnreachable([nodes[1].address])
    nodes[1].setUnreachable([nodes[0].address])
    try nodes[0].set("key", "value")
    let sent = nodes[0].metrics.packetsOut
    try await eventually("a sends in vain") { nodes[0].metrics.packetsOut > sent + 5 }
    #expect(nodes[1].text(of: "key", member: "a") == nil)
    for node in nodes { node.setUnreachable([]) }
    try await eventually("b hears of it") { nodes[1].text(of: "key", member: "a") == "value" }
    #expect(nodes.allSatisfy { $0.runtime.withSendLoss { $0.count } > 0 })
  }

  @Test func `An idle tunnel is closed and reopened on demand`() async throws {
    let nodes = try await makeNodes("a", "b") {
      $0.gossip.interval = .milliseconds(200)
      $0.tunnelLimits.idleTime = .milliseconds(20)
    }
    let before = nodes.map(\.transportMetrics)
    try await eventually("tunnels come and go") {
      zip(nodes, before).allSatisfy {
        $0.transportMetrics.tunnelsOpened > $1.tunnelsOpened + 2
          && $0.transportMetrics.tunnelsAccepted > $1.tunnelsAccepted + 2
      }
    }
    // Closing idle tunnels lost no packets.
    for (node, before) in zip(nodes, before) {
      #expect(node.transportMetrics.tunnelsFailed == before.tunnelsFailed)
      #expect(node.transportMetrics.sendsWithoutTunnel == before.sendsWithoutTunnel)
    }
  }

  @Test(.slow)
  func `A cluster with more members than the tunnel limit keeps working`() async throws {
    let nodes = try await makeNodes("a", "b", "c", "d", "e", "f") {
      $0.gossip.interval = .milliseconds(100)
      $0.tunnelLimits.outboundLimit = 2
    }
    let recorder = Recorder()
    nodes[0].watch(recorder)
    for round in 0..<5 {
      for node in nodes { try node.set("round", "\(round)") }
      try await eventually("all hold round \(round)") {
        nodes.allSatisfy { node in
          nodes.allSatisfy { node.text(of: "round", member: $0.id.name) == "\(round)" }
        }
      }
    }
    #expect(nodes.allSatisfy { $0.transportMetrics.tunnelsEvicted > 0 })
    let downs = recorder.events.filter { if case .down = $0 { true } else { false } }
    #expect(downs.isEmpty, "\(downs)")
  }

  @Test func `A peer that restarts at the same address is reachable again`() async throws {
    let nodes = try await makeNodes("a", "b", "c") {
      // A failed tunnel isn't retried during the test unless the peer connects first.
      $0.tunnelLimits.initialBackoff = .seconds(600)
      $0.tunnelLimits.maximumBackoff = .seconds(600)
    }
    let address = nodes[1].address.description
    try await crash(nodes[1], seenBy: [nodes[0], nodes[2]])
    try await eventually("b is down") {
      [nodes[0], nodes[2]].allSatisfy { $0.member(named: "b")?.isDown == true }
    }
    let next = try bindingAgain {
      try makeNode("b") {
        $0.transport = .streams
        $0.bind = address
        keepConnections(&$0)
      }
    }
    try await next.join([nodes[0].address.description])
    try next.set("key", "new")
    try nodes[2].set("key", "of c")
    try await eventually("it hears and is heard") {
      nodes[0].text(of: "key", member: "b") == "new"
        && nodes[2].text(of: "key", member: "b") == "new"
        && next.text(of: "key", member: "c") == "of c"
    }
    // Its peers open tunnels to it immediately, however long it was away.
    try await eventually("packets get there") {
      next.transportMetrics.tunnelsAccepted == 2
    }
  }

  @Test func `A window of broadcasts fits a tunnel`() async throws {
    let nodes = try await makeNodes("a", "b", adjust: stopTimers)
    let (topic, count) = (ClusterTopic<[UInt8]>("large"), Locked(0))
    try nodes[1].receive(topic) { _, _ in count.withLock { $0 += 1 } }
    // Until the tunnel is open, nothing leaves its queue.
    try await nodes[0].send(topic, [], to: "b", timeout: testTimeout)
    for _ in 0..<10 {
      try await nodes[0].broadcast(
        topic,
        Array(repeating: 1, count: 200_000),
        timeout: testTimeout
      )
    }
    try await eventually("b has all") { count.withLock { $0 } == 11 }
    #expect(nodes[0].transportMetrics.sendsBufferFull == 0)
  }

  @Test func `A tunnel to a peer that never reads fails without blocking other peers`() async throws
  {
    let nodes = try await makeNodes("a", "b") {
      $0.tunnelLimits.queueLimit = 4_096
      $0.tunnelLimits.kernelBufferSize = 4_096
      // By then the tunnel is old enough that a normal close wouldn't count as a failure.
      $0.tunnelLimits.stallLimit = .milliseconds(1_200)
    }
    for index in 0..<50 { try nodes[0].set("key-\(index)", [UInt8](repeating: 7, count: 1_000)) }
    let deaf = DeafListeners(1)
    // Repeatedly request all state, with the replies directed to the peer that never reads.
    let asker = RawTunnel(to: nodes[0].address, from: deaf.endpoints[0])
    let question = [Forger("asker").digest(Forger.entries())]
    try await eventually("it is given up") {
      for _ in 0..<100 { asker.send(question) }
      let counts = nodes[0].transportMetrics
      return counts.sendsBufferFull > 0 && counts.tunnelsFailed > 0
    }
    #expect(deaf.takenCount > 0)
    try nodes[0].set("last", "word")
    try await eventually("b hears all") { nodes[1].text(of: "last", member: "a") == "word" }
  }

  @Test(.slow, arguments: [0, 1])
  func `A tunnel that stops confirming checks is replaced`(confirmedCount: Int) async throws {
    let node = try makeNode("node") {
      $0.transport = .streams
      $0.tunnelLimits.checkInterval = .milliseconds(1)
      $0.tunnelLimits.checkTimeout = .milliseconds(500)
      $0.tunnelLimits.stallLimit = .seconds(3_600)
    }
    let listener = try StreamListener(bind: Endpoint(ipv4: 0x7F00_0001, port: 0))
    let asker = RawTunnel(to: node.address, from: listener.boundEndpoint)
    let buffer = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 4_096)
    defer { buffer.deallocate() }
    var (connections, said): ([StreamConnection], [UInt8]) = ([], [])
    let greeting = TunnelFormat.preamble(of: node.address)
    let check = TunnelFormat.frame([TunnelFormat.check].span)
    var answers = [(greeting, TunnelFormat.acceptance)]
    answers += repeatElement((check, [TunnelFormat.confirmation]), count: confirmedCount)
    try await eventually("the node connects again") {
      asker.send([Forger("asker").digest(Forger.entries())])
      if let accepted = try listener.accept() { connections.append(accepted.connection) }
      guard let first = connections.first else { return false }
      if case .bytes(let count)? = try? first.read(into: buffer) { said += buffer[..<count] }
      if let (cue, answer) = answers.first,
        said.indices.contains(where: { said[$0...].starts(with: cue) })
      {
        first.enqueue(answer)
        _ = try first.flush()
        answers.removeFirst()
      }
      // The node also opens ordinary streams to that address.
      return connections.dropFirst().contains { connection in
        guard case .bytes(let count)? = try? connection.read(into: buffer) else { return false }
        return buffer[..<count].starts(with: greeting)
      }
    }
    #expect(answers.isEmpty && node.transportMetrics.tunnelsFailed == 1)
  }

  @Test func `A node tricked into connecting to a third party sends only its own address`()
    async throws
  {
    try await expectOnlyAddress(hangsUp: true)
  }

  @Test(.slow) func `A node gives up on a third party that never answers`() async throws {
    try await expectOnlyAddress(hangsUp: false)
  }

  /// Makes a node dial a listener, which either hangs up after the first bytes or stays silent.
  private func expectOnlyAddress(hangsUp: Bool) async throws {
    let node = try makeNode("node") {
      $0.transport = .streams
      keepConnections(&$0)
      $0.tunnelLimits.initialBackoff = .seconds(600)
      $0.tunnelLimits.maximumBackoff = .seconds(600)
      if !hangsUp { $0.tunnelLimits.openTimeout = .milliseconds(500) }
    }
    try node.set("key", "\r\nsecret\r\n")
    let listener = try StreamListener(bind: Endpoint(ipv4: 0x7F00_0001, port: 0))
    let tunnel = RawTunnel(to: node.address, from: listener.boundEndpoint)
    tunnel.send([Forger("asker").digest(Forger.entries())])
    var found: StreamConnection?
    try await eventually("the node connects") {
      found = try listener.accept()?.connection
      return found != nil
    }
    let connection = try #require(found)
    let buffer = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 4_096)
    defer { buffer.deallocate() }
    var said: [UInt8] = []
    try await eventually("the node gives up") {
      do {
        switch try connection.read(into: buffer) {
        case .wouldBlock: return false
        case .ended: return true
        case .bytes(let count):
          said += buffer[..<count]
          if hangsUp { try connection.shutdownSending() }
        }
      } catch {
        return true
      }
      return false
    }
    #expect(said == TunnelFormat.preamble(of: node.address))
    #expect(node.transportMetrics.sendsWithoutTunnel > 0)
    #expect(node.transportMetrics.tunnelsFailed == 1)
  }

  @Test func `A node that uses UDP refuses tunnels and counts them`() async throws {
    let usual = try makeNode("usual")
    let other = try makeNode("other") { $0.transport = .streams }
    // The join uses a stream, so it succeeds despite the mismatch.
    try await other.join([usual.address.description])
    try await eventually("it is told") { usual.transportMetrics.tunnelsUnwanted > 0 }
    #expect(usual.transportMetrics.tunnelsAccepted == 0)
    try await eventually("the other has noticed") { other.transportMetrics.tunnelsFailed > 0 }
    #expect(other.transportMetrics.tunnelsOpened == 0)
    let text = usual.metrics.prometheusText()
    #expect(text.contains("grapevine_tunnels_refused_total{reason=\"unwanted\"}"))
  }

  @Test func `Encrypted TCP-only nodes form a cluster and reject plaintext packets`() async throws {
    let key = TestKey.random()
    let nodes = try await makeNodes("a", "b", "c") { configuration in
      configuration.sealer = try? TestKeyring(key)
      configuration.gossip.label = "prod"
    }
    for node in nodes { try node.set("of", node.id.name) }
    try await eventually("all hold all") {
      nodes.allSatisfy { node in
        nodes.allSatisfy { node.text(of: "of", member: $0.id.name) == $0.id.name }
      }
    }
    for node in nodes {
      try await eventually("it seals and opens packets") {
        let counts = try #require(node.sealingMetrics)
        return counts.packetsOpened > 0 && counts.packetsSealed > 0
      }
      #expect(node.sealingMetrics?.packetsTakenPlain == 0)
    }
    let packets = nodes[0].counters.packetsIn
    let stranger = RawTunnel(to: nodes[0].address)
    stranger.send([Forger("stranger").heartbeat()])
    try await eventually("the plain packet is refused") {
      (nodes[0].sealingMetrics?.refusedPackets[.plain] ?? 0) > 0
    }
    #expect(nodes[0].memberCount == 3 && nodes[0].counters.packetsIn >= packets)
  }
}
