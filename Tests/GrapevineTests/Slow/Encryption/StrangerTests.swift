import Glibc
import TestSupport
import Grapevine
import GrapevineCore
import GrapevineEncryption
import GrapevineTransport
import Testing

extension EncryptionTests {
  /// Tests what a sender can do without the cluster's key.
  @Suite(.nodesStay) struct Strangers {
    private func makePair(_ ring: TestKeyring) async throws -> [Node] {
      try await makeCluster("alice", "bob") { configuration in
        configuration.gossip.streamTimeout = .milliseconds(500)
        configuration.sealer = ring
      }
    }

    private func refusals(_ node: Node) throws -> SealingMetrics {
      try #require(node.sealingMetrics)
    }

    @Test func `A node with a different key can't join, and its traffic is counted as rejected`()
      async throws
    {
      let pair = try await makePair(try TestKeyring(.random()))
      let ring = try TestKeyring(.random())
      let stranger = try makeNode("mallory") { $0.sealer = ring }
      await #expect(throws: NodeError.self) {
        try await stranger.join([pair[0].address.description])
      }
      #expect(stranger.memberCount == 1 && pair.allSatisfy { $0.memberCount == 2 })
      #expect(try refusals(pair[0]).refusedStreams[.unknownKey] > 0)
      // It keeps sending packets to the address, as nodes do to their seeds.
      try await eventually("its packets are refused") {
        try refusals(pair[0]).refusedPackets[.unknownKey] > 0
      }
    }

    @Test func `A node with a different key fails to join even if it lists its own address`()
      async throws
    {
      let rings = [try TestKeyring(.random()), try TestKeyring(.random())]
      let other = try makeNode("alice") { $0.sealer = rings[0] }
      let stranger = try makeNode("mallory") { $0.sealer = rings[1] }
      let error = await #expect(throws: NodeError.self) {
        try await stranger.join([stranger.address.description, other.address.description])
      }
      #expect(error?.failures.map(\.reason) == [.notJoined(.interrupted)])
    }

    @Test func `A node with the same key but a different label can't join`() async throws {
      let ring = try TestKeyring(.random())
      let pair = try await makePair(ring)
      let other = try makeNode("mallory") { configuration in
        configuration.sealer = ring
        configuration.gossip.label = "other"
      }
      await #expect(throws: NodeError.self) {
        try await other.join([pair[0].address.description])
      }
      #expect(try refusals(pair[0]).refusedStreams[.badTag] > 0)
    }

    @Test func `A node without a key can't join`() async throws {
      let pair = try await makePair(try TestKeyring(.random()))
      let plain = try makeNode("mallory")
      await #expect(throws: NodeError.self) {
        try await plain.join([pair[0].address.description])
      }
      #expect(try refusals(pair[0]).refusedStreams[.plain] > 0)
      try await eventually("its packets are refused") {
        try refusals(pair[0]).refusedPackets[.plain] > 0
      }
      #expect(plain.memberCount == 1 && pair.allSatisfy { $0.memberCount == 2 })
    }

    /// Tries the attacks that docs/internals/threats.md lists for a plaintext cluster.
    @Test func `An attacker without a key can't read state, forge packets or steal a name`()
      async throws
    {
      let pair = try await makePair(try TestKeyring(.random()))
      let target = pair[0].address
      try pair[0].set("password", "swordfish")
      let socket = RawDatagrams()
      let ids = pair.map(\.id)
      let before = pair[0].metrics
      var sent = 0
      for id in ids + [MemberID(name: "mallory", generation: 1)] {
        let forger = Forger(id)
        for packet in forger.oneOfEach(to: MemberKey(ids[0]), at: socket.endpoint) {
          socket.send(packet, to: target)
          sent += 1
        }
      }
      let lie = Forger.section(
        ids[1],
        isNamed: false,
        MemberStatus(state: .left),
        at: pair[1].address
      )
      socket.send(Forger("liar").push(lie), to: target)
      // One handshake claims a newer instance of the node's name; the other only tries to read.
      let later = MemberID(name: "alice", generation: ids[0].generation + 1)
      let greetings = [Forger(later).hello(), Forger("reader").hello()]
      for greeting in greetings {
        let stream = RawStream(to: target)
        stream.sendAll(greeting + Forger.frame(.digest, Forger.entries()) + Forger.frame(.done))
        #expect(try #require(stream.readToEnd()).isEmpty)
      }
      try await eventually("all are refused") {
        try refusals(pair[0]).refusedPackets[.plain] == sent + 1
      }
      #expect(try refusals(pair[0]).refusedStreams[.plain] == greetings.count)
      #expect(socket.receiveAll().isEmpty)
      let after = pair[0].metrics
      // On a busy machine, the honest peer pings too.
      #expect(after.drops == before.drops && after.pingsIn <= pair[1].metrics.pingsOut)
      #expect(pair.map(\.id) == ids && pair.allSatisfy { $0.liveMemberCount == 2 })
      try pair[0].set("still", "writes")
    }

    @Test(.hearsAll)
    func `Modified, truncated or forged sealed packets are rejected and counted by reason`()
      async throws
    {
      let tap = try WireTap()
      let ring = try TestKeyring(.random())
      let pair = try await makePair(ring)
      let port = pair[1].address.port
      try await eventually("some were heard") { tap.datagrams(to: port).count > 3 }
      let packet = tap.datagrams(to: port)[0]
      let socket = RawDatagrams()
      var badTags = 0
      var malformed = 0
      for index in packet.indices {
        var changed = packet
        changed[index] ^= 1
        // Changing the magic byte makes the packet plaintext; changing the key ID makes the key
        // unknown.
        switch index {
        case 1..<4: malformed += 1
        case 8...: badTags += 1
        default: continue
        }
        if index >= 32 { changed[31] ^= 0x10 }
        socket.send(changed, to: pair[1].address)
        socket.send(Array(packet[..<index]), to: pair[1].address)
        malformed += index < 64 ? 1 : 0
        badTags += index < 64 ? 0 : 1
      }
      try await eventually("all are refused") {
        try refusals(pair[1]).refusedPackets.total >= badTags + malformed
      }
      let found = try refusals(pair[1])
      #expect(found.refusedPackets[.malformed] == malformed)
      // A truncated packet has a number that was already received, so it counts as a replay.
      let cut = found.refusedPackets[.replayed]
      #expect(found.refusedPackets[.badTag] + cut == badTags && cut > 0)
      #expect(found.sessions <= 2)
      #expect(pair.allSatisfy { $0.liveMemberCount == 2 })
    }

    /// Builds a key holder's packets by hand, following docs/internals/wire-format.md.
    @Test func `Even a key holder's packets are rejected for a wrong sender or a reused number`()
      async throws
    {
      let ring = try TestKeyring(.random())
      let pair = try await makePair(ring)
      let socket = RawDatagrams()
      let insider = MemberID(name: "insider", generation: 1)
      func packet(_ number: UInt64, by speaker: MemberID) throws -> [UInt8] {
        let head = SealHead(
          kind: .packet,
          key: ring.keys.primary,
          sender: MemberKey(insider),
          session: 77,
          number: number
        )
        let context = Seal.context(.packets, label: [], [head])
        let cipher = try #require(ring.makeCipher(for: head.key, context: context))
        var bytes: [UInt8] = []
        head.write(to: &bytes)
        let associated = bytes
        let plain = Forger(speaker).ping(MemberKey(pair[0].id))
        #expect(
          cipher.seal(
            plain.span,
            number: number,
            authenticating: associated.span,
            into: &bytes
          )
        )
        return bytes
      }
      for (number, speaker) in [(5_000, insider), (4_999, insider), (4_999, insider)] {
        socket.send(try packet(UInt64(number), by: speaker), to: pair[0].address)
      }
      socket.send(try packet(5_001, by: pair[1].id), to: pair[0].address)
      // Packets to other receivers may have overtaken this one, so only its copy is a replay.
      for _ in 0..<2 { socket.send(try packet(3_000, by: insider), to: pair[0].address) }
      socket.send(try packet(.max, by: insider), to: pair[0].address)
      try await eventually("all but three are refused") {
        try refusals(pair[0]).refusedPackets.total == 4
      }
      let found = try refusals(pair[0])
      #expect(found.refusedPackets[.senderMismatch] == 1 && found.refusedPackets[.replayed] == 3)
      // Each answer is an ack of 28 bytes, sealed.
      let answers = (0..<3).compactMap { _ in socket.receive() }
      #expect(answers.map(\.count) == [76, 76, 76] && socket.receiveAll().isEmpty)
    }

    @Test func `Packets with forged sessions leave no session state behind`() async throws {
      let ring = try TestKeyring(.random())
      let pair = try await makePair(ring)
      let socket = RawDatagrams()
      var random = Xoshiro256(seed: 5)
      let count = 20_000
      for index in 0..<count {
        let head = SealHead(
          kind: .packet,
          key: ring.keys.primary,
          sender: MemberKey(rawValue: random.next()),
          session: random.next(),
          number: random.next()
        )
        var packet: [UInt8] = []
        head.write(to: &packet)
        packet += [UInt8](repeating: UInt8(index % 251), count: 40 + index % 100)
        socket.send(packet, to: pair[0].address)
        // The kernel's queue is bounded, and packets that it drops wouldn't be counted.
        guard index % 64 == 63 else { continue }
        try await eventually("they are taken") {
          try refusals(pair[0]).refusedPackets[.badTag] >= index / 2
        }
      }
      #expect(try refusals(pair[0]).sessions <= 2)
      try pair[1].set("news", "1")
      try await eventually("news come through") { pair[0].text(of: "news", member: "bob") == "1" }
    }

    @Test(arguments: SealingMode.allCases)
    func `In every sealing mode, a busy node refuses cleanly and is joined later`(
      mode: SealingMode
    ) async throws {
      let ring = try TestKeyring(.random())
      let busy = try makeNode("busy") { configuration in
        configuration.gossip.inboundStreamLimit = 1
        configuration.sealer = ring
        configuration.sealingMode = mode
      }
      let silent = RawStream(to: busy.address)
      try await eventually("its one stream is taken") { busy.metrics.streamsIn == 1 }
      let node = try makeNode("carol") { configuration in
        configuration.sealer = ring
        configuration.sealingMode = mode
      }
      async let joined: [String] = node.join([busy.address.description])
      try await eventually("it refuses the join") { busy.metrics.streamsRefused > 0 }
      shutdown(silent.descriptor, CInt(SHUT_RDWR))
      #expect(try await joined == ["busy"])
      #expect(node.sealingMetrics?.refusedStreams.total == 0)
      #expect(busy.sealingMetrics?.refusedStreams.total == 0)
    }

    @Test func `Incomplete or malformed streams are closed, and new members can still join`()
      async throws
    {
      let ring = try TestKeyring(.random())
      let pair = try await makePair(ring)
      var head: [UInt8] = []
      SealHead(
        kind: .opening,
        key: ring.keys.primary,
        sender: MemberKey(rawValue: 1),
        session: 2,
        number: 3
      ).write(to: &head)
      let openings: [[UInt8]] = [
        [], [SealHead.magic], Array(head.prefix(31)), head, head + [40], head + [40, 0],
        head + [0, 0], head + [16, 0], head + [255, 255],
        head + [17, 4] + [UInt8](repeating: 7, count: 1_041),
        head + [17, 0] + [UInt8](repeating: 7, count: 17),
        [UInt8](repeating: SealHead.magic, count: 100_000),
      ]
      // Exceed the limit on open streams, so that some are refused.
      let streams = (0..<15).flatMap { _ in
        openings.map { opening -> RawStream in
          let stream = RawStream(to: pair[0].address)
          stream.sendAll(opening)
          return stream
        }
      }
      try await eventually("all are ended") { streams.allSatisfy(\.isClosed) }
      #expect(try refusals(pair[0]).refusedStreams[.badTag] > 0)
      #expect(try refusals(pair[0]).refusedStreams[.malformed] > 0)
      #expect(try refusals(pair[0]).sessions <= 2)
      let newcomer = try makeNode("carol") { $0.sealer = ring }
      try await newcomer.join([pair[0].address.description])
      #expect(newcomer.memberCount == 3)
    }
  }
}
