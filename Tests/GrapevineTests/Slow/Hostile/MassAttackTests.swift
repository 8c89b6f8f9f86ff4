import TestSupport
import Grapevine
import GrapevineCore
import GrapevineTransport
import Testing

extension HostileTests {
  /// Tests floods of packets and of invented members.
  @Suite(.alone, .nodesStay, .serialized) struct Masses {
    /// The kind of packets in a flood.
    enum Load: String, CaseIterable, CustomStringConvertible {
      /// Noise, dropped at its first byte.
      case noise
      /// Heartbeats with mismatched fingerprints, each of which gets an answer.
      case heartbeats
      /// Digests and deltas, which cost the most for their size.
      case mixture

      var description: String { rawValue }
    }

    @Test(arguments: Load.allCases)
    func `A packet flood doesn't cut a node off from its cluster`(load: Load) async throws {
      let arena = try await Arena()
      let packets = try Self.packets(of: load, in: arena)
      let duration = Duration.seconds(Arena.hasFullSize ? 30 : 2)
      let seen = try await arena.counter("packets")
      let drops = try await arena.counter("drops")
      let start = MonotonicClock.now()
      let sent = Locked(0)
      try await arena.withstand("a flood of \(load)") {
        let count = try? Flood.run(packets, to: arena.target, for: duration)
        sent.withLock { $0 = count ?? 0 }
      }
      let taken = try await arena.counter("packets") - seen
      let seconds = Double(MonotonicClock.now().since(start).nanoseconds) / 1e9
      let count = sent.withLock { $0 }
      report(
        """
        hostile: a flood of \(load): \(count) packets sent, \
        \(Int(Double(count) / seconds)) a second, \(taken) taken
        """
      )
      #expect(taken > count / 100)
      if load == .noise { #expect(try await arena.counter("drops") - drops > taken / 2) }
      // No member was added or lost.
      #expect(try await arena.counter("known") == 3)
    }

    private static func packets(of load: Load, in arena: Arena) throws -> [[UInt8]] {
      let (key, others) = (MemberKey(arena.victimID), arena.honest.map(\.id))
      let stranger = try arena.admit(Forger("stranger"))
      let crowd = (0..<80).map { MemberKey(rawValue: UInt64($0) << 56) }
      switch load {
      case .noise:
        return [[UInt8](repeating: 9, count: 100)]
      case .heartbeats:
        return [stranger.heartbeat(), Forger("unknown").heartbeat()]
      case .mixture:
        let gap = Forger.State(base: 1_000, end: 1_001, entries: [(1_001, "key", [1])])
        let sections = others.flatMap { Forger.section($0, isNamed: false, nil, gap) }
        return [
          stranger.heartbeat(), stranger.digest(Forger.entries()),
          stranger.digest(Forger.entries(crowd, isWanted: true)),
          stranger.digest(Forger.entries(crowd)), stranger.delta([.final, .more], sections),
          Forger(others[0]).push(arc: Arc(lower: .lowest, upper: .highest), sections),
          stranger.ping(key), stranger.packet(.pingRequest, Forger.pingBody(key, 3)),
        ]
      }
    }

    /// `InventedMemberTests` shows in virtual time that they expire.
    @Test func `1600 invented members fit the memory limit`() async throws {
      // Among so many members, the three real ones take about a hundred intervals to find each
      // other.
      let arena = try await Arena(updateLimit: .seconds(240))
      let socket = RawDatagrams()
      let key = MemberKey(arena.victimID)
      let inventions = try Self.inventions(1_600, in: arena)
      try await arena.withstand("1600 invented members", allowsDowns: true) {
        socket.send(inventions, to: arena.target, of: key)
      }
      #expect(try await arena.counter("met") > 1_000)
      try await arena.expectVictimToLive()
      try await arena.exchange()
    }

    @Test func `Invented members never exceed the member limit`() async throws {
      let limit = 50
      let arena = try await Arena(options: ["member-limit=\(limit)"])
      let socket = RawDatagrams()
      let key = MemberKey(arena.victimID)
      let inventions = try Self.inventions(1_600, in: arena)
      try await arena.withstand("1600 members beyond a limit of \(limit)", allowsDowns: true) {
        socket.send(inventions, to: arena.target, of: key)
      }
      #expect(try await arena.counter("known") <= limit)
      #expect(try await arena.counter("limited") >= 1_600 - limit)
      try await arena.expectLimitedStrangers(0, within: .seconds(120))
      try await arena.expectNewcomer()
    }

    /// Packets that introduce members, a few in each.
    private static func inventions(_ count: Int, in arena: Arena) throws -> [[UInt8]] {
      let inventor = try arena.admit(Forger("inventor"))
      return stride(from: 0, to: count, by: 10).map { first in
        let sections = (first..<min(first + 10, count)).flatMap {
          Forger.section(MemberID(name: "invented-\($0)", generation: 1))
        }
        return inventor.delta(.final, sections)
      }
    }
  }
}
