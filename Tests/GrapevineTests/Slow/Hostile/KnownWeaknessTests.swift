import TestSupport
import Grapevine
import GrapevineCore
import GrapevineTransport
import Testing

extension HostileTests {
  /// Demonstrates the attacks on an unauthenticated cluster that docs/internals/threats.md
  /// admits.
  ///
  /// If one of these tests fails because the weakness was fixed, update that page.
  @Suite(.amongFew, .nodesStay, .serialized) struct KnownWeaknesses {
    @Test func `A live instance with a higher generation can steal a node's name`() async throws {
      let arena = try await Arena()
      let later = try makeNode("victim") { $0.generation = arena.victimID.generation + 1 }
      // The attacker must already be a member of some cluster, because a new node would yield.
      let accomplice = try makeNode("accomplice")
      try await later.join([accomplice.address.description])
      let section = Forger.section(later.id, MemberStatus(), at: later.address)
      RawDatagrams().send(try arena.admit(Forger("liar")).push(section), to: arena.target)
      try await eventually("the victim falls silent") {
        arena.victim.tell("set key value")
        return arena.victim.first("failed", after: .zero) != nil
      }
    }

    @Test func `Any TCP client can read all keys and values`() async throws {
      let arena = try await Arena()
      try await arena.victim.ask("set password swordfish", answer: "version")
      let stream = RawStream(to: arena.target)
      let digest = Forger.frame(.digest, Forger.entries())
      stream.sendAll(Forger("reader").hello() + digest + Forger.frame(.done))
      let answer = try #require(stream.readToEnd(within: Arena.streamTimeout * 6))
      #expect(String(decoding: answer, as: UTF8.self).contains("swordfish"))
    }

    @Test func `A forged leave is believed and forces the member to start a new instance`()
      async throws
    {
      let arena = try await Arena()
      let socket = RawDatagrams()
      let member = arena.honest[0]
      let id = member.id
      let section = Forger.section(
        id,
        isNamed: false,
        MemberStatus(state: .left),
        at: member.address
      )
      let liar = try arena.admit(Forger("liar"))
      let start = MonotonicClock.now()
      socket.send(liar.push(section), to: arena.target)
      try await eventually("it is replaced by itself") {
        arena.victim.first("event replaced \(id)", after: start) != nil
      }
      let left = try #require(arena.victim.first("event left \(id)", after: start))
      let replaced = try #require(arena.victim.first("event replaced \(id)", after: start))
      report(
        "hostile: a forged leave stands for \(replaced.time.since(left.time).wholeMicroseconds) µs"
      )
      #expect(member.id.generation > id.generation)
      try await arena.exchange()
    }

    @Test func `Forged heartbeats hide a member's crash`() async throws {
      // Without fast detection, the member disappears as silently as a dead host.
      let arena = try await Arena(fastDetection: false)
      let socket = RawDatagrams()
      let dead = arena.honest[1]
      let ghost = Forger(dead.id)
      dead.close()
      // Every node must be deceived, or the remaining one would inform the others.
      let targets = [arena.target, arena.honest[0].address]
      let end = MonotonicClock.now() + Arena.interval * 40
      while MonotonicClock.now() < end {
        for target in targets { socket.send(ghost.heartbeat(), to: target) }
        RawPause.wait(Arena.interval / 4)
      }
      #expect(arena.victim.first("event down honest-c#", after: .zero) == nil)
      try await eventually("then it is seen") {
        arena.victim.first("event down honest-c#", after: .zero) != nil
      }
    }
  }
}
