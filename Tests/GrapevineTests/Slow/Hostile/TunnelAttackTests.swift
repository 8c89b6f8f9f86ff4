import TestSupport
import Glibc
import Grapevine
import GrapevineCore
import GrapevineTransport
import Testing

extension HostileTests {
  /// Tests attacks through tunnels on a TCP-only node.
  @Suite(.amongFew, .nodesStay, .serialized) struct Tunnels {
    private func sockets(_ word: Substring, of arena: Arena) async throws -> Int {
      try await arena.victim.count(word, of: "sockets")
    }

    @Test func `A thousand silent connections don't lock out members`() async throws {
      let arena = try await Arena(transport: .streams)
      try await arena.withstand("1000 silent connections") {
        let streams = (0..<1_000).map { _ in RawStream(to: arena.target) }
        arena.expectClosed(streams, "of those that never say a word")
      }
      #expect(try await sockets("displaced", of: arena) > 0)
      #expect(try await sockets("late", of: arena) > 0)
      try await arena.expectNewcomer()
    }

    @Test func `A thousand tunnels don't lock out members`() async throws {
      let arena = try await Arena(transport: .streams)
      try await arena.withstand("1000 tunnels") {
        for round in 0..<3 {
          let tunnels = (0..<1_000).map { RawTunnel(to: arena.target, from: address($0)) }
          for (index, tunnel) in tunnels.enumerated() {
            tunnel.send([Forger("crowd-\(round)-\(index)").heartbeat()])
          }
          // A slow victim would otherwise find each tunnel closed, and never hold many at once.
          arena.expectAnswered(tunnels.map(\.stream), "of the tunnels")
        }
      }
      #expect(try await sockets("taken", of: arena) > 300)
      #expect(try await sockets("displaced", of: arena) > 0)
      try await arena.expectNewcomer()
    }

    @Test func `An invalid preamble or packet length closes a tunnel`()
      async throws
    {
      let arena = try await Arena(transport: .streams)
      try await arena.withstand("400 tunnels of nonsense") {
        let wrong: [[UInt8]] = [
          [0x54, 9, 9, 9], TunnelFormat.preamble(of: address(1)) + [0xFF, 0xFF],
          TunnelFormat.preamble(of: address(1)) + [0, 0],
          TunnelFormat.preamble(of: address(0).with(port: 0)),
        ]
        let streams = (0..<400).map { index in
          let stream = RawStream(to: arena.target)
          stream.sendAll(wrong[index % wrong.count])
          return stream
        }
        arena.expectClosed(streams, "of those that talk nonsense")
      }
      #expect(try await sockets("malformed", of: arena) > 300)
      try await arena.expectNewcomer()
    }

    @Test func `Preambles that trickle in time out`() async throws {
      let arena = try await Arena(transport: .streams)
      let preamble = TunnelFormat.preamble(of: address(1))
      try await arena.withstand("64 preambles that trickle") {
        let streams = (0..<64).map { _ in RawStream(to: arena.target) }
        for byte in preamble.dropLast() {
          for stream in streams { stream.send([byte]) }
          RawPause.wait(Arena.streamTimeout / 5)
        }
        arena.expectClosed(streams, "of those that trickle")
      }
      #expect(try await sockets("late", of: arena) >= 64)
    }

    @Test func `Incomplete packets don't fill the memory`() async throws {
      let arena = try await Arena(transport: .streams)
      try await arena.withstand("250 packets of 64 KiB without an end") {
        let packet = TunnelFormat.frame([UInt8](repeating: 1, count: 65_507).span).dropLast()
        let tunnels = (0..<250).map { RawTunnel(to: arena.target, from: address($0)) }
        for tunnel in tunnels { tunnel.stream.sendAll(Array(packet)) }
        // The node buffers at most 4 MiB of incomplete packets.
        let end = MonotonicClock.now() + .seconds(20)
        while tunnels.count(where: { $0.stream.isClosed }) < 180, MonotonicClock.now() < end {
          RawPause.wait(.milliseconds(10))
        }
        if tunnels.count(where: { $0.stream.isClosed }) < 180 { arena.complain("all are held") }
      }
      try await arena.expectNewcomer()
    }

    @Test func `A tunnel that claims a member's address receives none of its traffic`() async throws
    {
      let arena = try await Arena(transport: .streams)
      let claimed = try #require(Endpoint(arena.honest[0].address.description))
      try await arena.withstand("tunnels in another's address") {
        for round in 0..<200 {
          let tunnel = RawTunnel(to: arena.target, from: claimed)
          let asker = Forger("asker-\(round)")
          for _ in 0..<10 { tunnel.send([asker.heartbeat(), asker.digest(Forger.entries())]) }
          // The attacker receives only the acceptance, never a reply.
          RawPause.wait(.milliseconds(5))
          var buffer = [UInt8](repeating: 0, count: 4_096)
          let count = recv(tunnel.stream.descriptor, &buffer, buffer.count, 0)
          if count > TunnelFormat.acceptance.count { arena.complain("\(count) bytes came back") }
        }
      }
    }

    @Test func `Claims of unresponsive addresses don't disrupt the tunnels of members`()
      async throws
    {
      let arena = try await Arena(transport: .streams)
      // The kernel accepts connections there, but nothing ever answers.
      let listener = try StreamListener(bind: Endpoint(ipv4: 0, port: 0))
      let port = listener.boundEndpoint.port
      try await arena.withstand("claims of 2000 addresses that are nobody's") {
        for index in 0..<2_000 {
          let nowhere = Endpoint(ipv4: 0x7F01_0000 + UInt32(index), port: port)
          RawTunnel(to: arena.target, from: nowhere).send([Forger("lost-\(index)").heartbeat()])
        }
      }
      #expect(try await sockets("displaced", of: arena) > 0)
      #expect(try await sockets("withoutTunnel", of: arena) > 0)
      try await arena.expectNewcomer()
    }

    @Test func `Peers that accept tunnels but never read don't fill memory or queues`()
      async throws
    {
      let arena = try await Arena(transport: .streams)
      // An unknown address gets one packet per request, and small values fill that packet.
      try await arena.victim.ask("fill 200 100", answer: "filled")
      var dropped = 0
      // The kernel's buffer size for a connection differs between machines.
      for rounds in [12, 48, 192] where dropped == 0 {
        try await askDeaf(arena, rounds: rounds)
        dropped = try await sockets("withoutRoom", of: arena)
        dropped += try await sockets("withoutTunnel", of: arena)
      }
      #expect(dropped > 0)
      try await arena.expectNewcomer()
    }

    private func askDeaf(_ arena: Arena, rounds: Int) async throws {
      let deaf = DeafListeners(40)
      try await arena.withstand("40 that take tunnels and never read") {
        let askers = deaf.endpoints.map { RawTunnel(to: arena.target, from: $0) }
        let question = Forger(arena.honest[0].id).digest(Forger.entries())
        // The first peer requests more than its queue and the kernel can buffer.
        for _ in 0..<rounds {
          for (index, asker) in askers.enumerated() {
            asker.send([[UInt8]](repeating: question, count: index == 0 ? 80 : 2))
          }
          RawPause.wait(.milliseconds(20))
        }
        RawPause.wait(.milliseconds(500))
        if deaf.takenCount == 0 { arena.complain("nothing was opened to the deaf") }
        deaf.close()
      }
    }
  }
}

/// Returns a loopback address without a listener.
private func address(_ index: Int) -> Endpoint {
  Endpoint(ipv4: 0x7F00_0200 + UInt32(index), port: 9)
}
