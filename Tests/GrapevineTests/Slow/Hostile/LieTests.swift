import TestSupport
import Grapevine
import GrapevineCore
import GrapevineTransport
import Testing

extension HostileTests {
  /// Tests well-formed packets with false content.
  @Suite(.amongFew, .nodesStay, .serialized) struct Lies {
    @Test func `Digests that claim a billion members do no harm`() async throws {
      let arena = try await Arena()
      let socket = RawDatagrams()
      let key = MemberKey(arena.victimID)
      let forger = try arena.admit(Forger("boaster"))
      var packets = [
        forger.heartbeat(members: Int(UInt32.max)),
        forger.digest(Forger.sum(1, members: Int(UInt32.max))),
        forger.digest(Forger.entries(), Forger.sum(1, members: 1_000_000_000)),
      ]
      // Counts that don't match the bytes that follow.
      for tag in [UInt8(1), 2] {
        for count in [UInt64(1_000_000_000), UInt64(UInt32.max), .max] {
          var range: [UInt8] = [tag]
          if tag == 1 {
            range += [UInt8](repeating: 0, count: 8) + [UInt8](repeating: 255, count: 8)
          }
          range.appendVarint(count)
          packets.append(forger.digest(range))
          packets.append(forger.digest(range + [UInt8](repeating: 1, count: 1_000)))
        }
      }
      // As many nonexistent members as fit in a datagram.
      let crowd = (0..<4_000).map { MemberKey(rawValue: UInt64($0) << 48) }
      packets.append(forger.digest(Forger.entries(crowd)))
      packets.append(forger.digest(Forger.entries(crowd, version: .max, hash: .max)))
      packets.append(forger.digest(Forger.entries(crowd, isWanted: true)))
      let sent = packets
      try await arena.withstand("digests of a billion members") {
        for _ in 0..<(Arena.hasFullSize ? 1_000 : 50) {
          socket.send(sent, to: arena.target, of: key)
        }
      }
      #expect(try await arena.counter("known") == 3)
    }

    @Test func `A newer instance can't take a live member's name by contacting it directly`()
      async throws
    {
      let arena = try await Arena()
      let later = try arena.admit(Forger("victim", generation: arena.victimID.generation + 1))
      let socket = RawDatagrams()
      let section = Forger.section(later.id, MemberStatus(), at: socket.endpoint)
      try await arena.withstand("a later life of its name") {
        for target in [arena.target, arena.honest[0].address] {
          let stream = RawStream(to: target)
          stream.sendAll(later.hello())
          for _ in 0..<20 {
            socket.send(later.push(section), to: target)
            socket.send(later.delta(.final, section), to: target)
          }
          _ = stream.readToEnd(within: Arena.streamTimeout * 2)
        }
      }
      try await arena.victim.ask("set key value", answer: "version")
    }

    @Test func `Deltas with version gaps and false claims about an unknown member do no harm`()
      async throws
    {
      let arena = try await Arena()
      let socket = RawDatagrams()
      let key = MemberKey(arena.victimID)
      let liar = try arena.admit(Forger("liar"))
      let value = [UInt8](repeating: 7, count: 1_000)
      let claims = [
        // Builds on a version that no node has.
        Forger.State(base: 1_000, end: 1_001, entries: [(1_001, "key", value)]),
        // Ends far above its entries, or at the highest possible version.
        Forger.State(end: .max - 1, entries: [(1, "key", value)]),
        Forger.State(base: .max - 1, end: .max, entries: [(.max, "key", value)]),
        // Compacted beyond its end version.
        Forger.State(end: 5, compacted: .max, entries: [(1, "key", value)]),
        Forger.State(base: 3, end: 3, compacted: 2),
      ]
      let packets = claims.flatMap { claim in
        [
          MemberStatus(), MemberStatus(incarnation: .max),
          MemberStatus(incarnation: 3, state: .left),
        ]
        .flatMap { status in
          let section = Forger.section(liar.id, status, at: socket.endpoint, claim)
          let nameless = Forger.section(liar.id, isNamed: false, status, claim)
          return [
            liar.delta([.final, .more], section), liar.delta(.final, nameless, section),
            liar.delta([.final, .stream], nameless), liar.push(section), liar.push(nameless),
          ]
        }
      }
      try await arena.withstand("deltas with gaps and lies") {
        for _ in 0..<20 { socket.send(packets, to: arena.target, of: key) }
      }
      try await arena.expectLimitedStrangers(1)
    }

    @Test func `An honest member recovers from forged state with a new instance`() async throws {
      let arena = try await Arena()
      let socket = RawDatagrams()
      let key = MemberKey(arena.victimID)
      let member = arena.honest[0].id
      let liar = try arena.admit(Forger("liar"))
      try await arena.withstand("a forged state of a member") {
        let claim = Forger.State(
          base: 0,
          end: 1_000_000,
          entries: [(1_000_000, "forged", [1])]
        )
        let lie = Forger.section(member, isNamed: false, nil, claim)
        let packets = [Forger(member).delta(.final, lie), liar.push(lie)]
        socket.send(packets, to: arena.target, of: key)
      }
      // The member starts a new instance, to which the forged state doesn't apply.
      #expect(arena.honest[0].id.name == member.name)
      #expect(arena.honest[0].id.generation > member.generation)
      let words = try await arena.victim.ask("value honest-b forged", answer: "value").words
      #expect(words[1] == "nothing")
    }

    @Test(arguments: Self.liesAboutSelf.indices)
    func `A node recovers from false claims about itself`(index: Int) async throws {
      let arena = try await Arena()
      let socket = RawDatagrams()
      let lie = Self.liesAboutSelf[index]
      let liar = try arena.admit(Forger("liar"))
      let packets = lie.packets(of: liar, about: arena.victimID, at: arena.target)
      // The node refutes by raising its incarnation or by starting a new instance.
      try await arena.withstand("the receiver is told that \(lie.name)") {
        for packet in packets { socket.send(packet, to: arena.target) }
      }
      try await arena.expectVictimToLive()
    }

    @Test(arguments: Self.liesAboutSelf.indices)
    func `A node keeps its name under repeated false claims about itself`(
      index: Int
    ) async throws {
      let arena = try await Arena()
      let socket = RawDatagrams()
      let lie = Self.liesAboutSelf[index]
      let liar = try arena.admit(Forger("liar"))
      for round in 0..<20 {
        // Each round targets the victim's current instance.
        let id = arena.honest[0].member(named: "victim")?.id ?? arena.victimID
        for packet in lie.packets(of: liar, about: id, at: arena.target, round) {
          socket.send(packet, to: arena.target)
        }
        _ = socket.settle(arena.target, of: MemberKey(id), patience: .milliseconds(50))
      }
      let start = MonotonicClock.now()
      arena.victim.tell("set key value")
      try await eventually("the victim answers") {
        arena.victim.first("version", after: start) != nil
          || arena.victim.first("failed", after: start) != nil
      }
      let refusal = arena.victim.first("failed", after: start)
      withKnownIssue("a node that took eight later lives yields", isIntermittent: true) {
        #expect(refusal == nil, "it was told 20 times that \(lie.name)")
      } when: {
        // These claims can only be refuted by starting a new instance.
        [
          "its last incarnation is used up", "it has left", "it is elsewhere",
          "a later life of it lives",
        ].contains(lie.name)
      }
      guard refusal == nil else { return }
      try await arena.expectVictimToLive()
    }

    @Test func `A member recovers from a forged down status with invented observers`() async throws
    {
      let arena = try await Arena()
      let socket = RawDatagrams()
      let key = MemberKey(arena.victimID)
      let member = arena.honest[0].id
      let liar = try arena.admit(Forger("liar"))
      let rounds = Arena.hasFullSize ? 200 : 20
      try await arena.withstand("verdicts with invented observers") {
        for round in 0..<UInt64(rounds) {
          var accused = MemberStatus(incarnation: round)
          var condemned = MemberStatus(incarnation: round, state: .down)
          for accuser in 1...3 {
            accused.suspect(by: MemberKey(rawValue: round << 8 | UInt64(accuser)))
            condemned.suspect(by: MemberKey(rawValue: round << 8 | UInt64(accuser)))
          }
          let address = arena.honest[0].address
          let packets = [condemned, accused, condemned].flatMap { status in
            let section = Forger.section(member, isNamed: false, status, at: address)
            return [
              liar.push(section), Forger(arena.honest[1].id).push(section),
              Forger(arena.honest[1].id).delta(.final, section),
            ]
          }
          socket.send(packets, to: arena.target, of: key)
        }
      }
      try await arena.expectHonestToLive()
    }

    @Test func `A forged down status with real observers doesn't bring a live member down`()
      async throws
    {
      let arena = try await Arena()
      let socket = RawDatagrams()
      let key = MemberKey(arena.victimID)
      let member = arena.honest[0]
      var status = MemberStatus(state: .down)
      status.suspect(by: MemberKey(arena.honest[1].id))
      status.suspect(by: key)
      let section = Forger.section(member.id, isNamed: false, status, at: member.address)
      let packets = [Forger(arena.honest[1].id), try arena.admit(Forger("liar"))].flatMap {
        [$0.push(section), $0.delta(.final, section)]
      }
      try await arena.withstand("a forged verdict with true observers") {
        socket.send(packets, to: arena.target, of: key)
      }
      try await arena.expectHonestToLive()
    }

    @Test(arguments: [UInt8(1), 15, 16, 17, 64, 255])
    func `Pushes go no further than the hop limit`(hops: UInt8) async throws {
      let arena = try await Arena()
      let socket = RawDatagrams()
      let key = MemberKey(arena.victimID)
      let spy = try arena.admit(Forger("spy"))
      socket.send(
        [spy.delta(.final, Forger.section(spy.id, at: socket.endpoint))],
        to: arena.target,
        of: key
      )
      let nobody = MemberID(name: "nobody", generation: 1)
      let claim = Forger.State(base: 7, end: 8, entries: [(8, "key", [1])])
      let push = Forger(arena.honest[0].id).push(
        hops: hops,
        arc: Arc(lower: .lowest, upper: .highest),
        Forger.section(nobody, isNamed: false, nil, claim)
      )
      let before = try await arena.counter("pushes")
      let answers = Locked<[[UInt8]]>([])
      try await arena.withstand("pushes after \(hops) hops") {
        let seen = socket.send([[UInt8]](repeating: push, count: 50), to: arena.target, of: key)
        answers.withLock { $0 = seen }
      }
      let passedOn = answers.withLock { $0 }.filter { packet in
        packet[3] == PacketKind.push.rawValue && packet.suffix(20) == push.suffix(20)
      }
      #expect(passedOn.allSatisfy { $0[16] == hops &+ 1 })
      #expect(passedOn.isEmpty == (hops >= 16), "\(passedOn.count) were passed on")
      // The count includes the node's own pushes, so only a lower bound is checked.
      let sent = try await arena.counter("pushes") - before
      if hops < 16 { #expect(sent >= 50) }
    }
  }
}

extension HostileTests.Lies {
  /// A false claim that a node receives about itself.
  struct Lie: Sendable {
    let name: String
    var status: MemberStatus? = MemberStatus()
    var generation: UInt64?
    var isElsewhere = false
    var claim: Forger.State?
  }

  static var liesAboutSelf: [Lie] {
    [
      Lie(name: "it is down", status: MemberStatus(state: .down)),
      Lie(name: "it is down, later", status: MemberStatus(incarnation: 1 << 40, state: .down)),
      Lie(name: "its last incarnation is used up", status: MemberStatus(incarnation: .max)),
      Lie(name: "it has left", status: MemberStatus(state: .left)),
      Lie(name: "it wrote more", claim: Forger.State(end: 5, entries: [(5, "forged", [1])])),
      Lie(
        name: "it wrote as much as one can",
        claim: Forger.State(end: .max, entries: [(.max, "forged", [1])])
      ),
      Lie(name: "it is elsewhere", isElsewhere: true),
      Lie(name: "a later life of it lives", generation: 1, isElsewhere: true),
      Lie(name: "a later life of it is down", status: MemberStatus(state: .down), generation: 5),
    ]
  }
}

extension HostileTests.Lies.Lie {
  func packets(
    of liar: Forger,
    about id: MemberID,
    at endpoint: Endpoint,
    _ round: Int = 0
  ) -> [[UInt8]] {
    let later = generation.map { MemberID(name: id.name, generation: id.generation + $0) } ?? id
    var status = status
    if let incarnation = status?.incarnation, incarnation < .max {
      status?.incarnation += UInt64(round) * 3
    }
    // Nobody answers at the discard port.
    let address = isElsewhere ? endpoint.with(port: 9) : endpoint
    let section = Forger.section(later, status, at: address, claim)
    var packets = [liar.delta(.final, section), liar.push(section)]
    if later == id { packets.append(liar.ping(MemberKey(id), section)) }
    return packets
  }
}

extension Arena {
  /// Waits until the attacked node is a live member to the honest ones, and they to it.
  func expectVictimToLive() async throws {
    try await eventually("the victim lives on\n\(transcript)") {
      honest.allSatisfy { $0.liveMemberCount >= 3 }
    }
    try await expectHonestToLive()
    let words = try await victim.ask("value victim forged", answer: "value").words
    #expect(words[1] == "nothing")
  }

  /// Waits until the victim considers the honest nodes live.
  func expectHonestToLive() async throws {
    let end = MonotonicClock.now() + .seconds(20)
    while true {
      let words = try await victim.ask("members", answer: "members").words.dropFirst()
      let names = Set(words.map { $0.prefix { $0 != "#" } })
      if names.isSuperset(of: ["victim", "honest-b", "honest-c"]) { return }
      try #require(MonotonicClock.now() < end, "\(words)\n\(transcript)")
      try await Task.sleep(for: .milliseconds(20))
    }
  }
}
