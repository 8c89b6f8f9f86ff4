import TestSupport
import Grapevine
import GrapevineTransport
import Testing

/// Tests two members that can't reach each other, over UDP or at all, while others reach both.
@Suite(
  .amongFew,
  .timeLimit(.minutes(3))
)
struct BrokenLinkTests {
  /// The traffic that is dropped between the first and the last host.
  enum Cut: CaseIterable {
    case bothWays, there, back, datagrams

    func make(between first: Int, and last: Int, in lab: NetworkLab) throws {
      switch self {
      case .bothWays:
        try lab.drop(PacketFilter(.goesTo(host: last)), sentBy: first)
        try lab.drop(PacketFilter(.goesTo(host: first)), sentBy: last)
      case .there: try lab.drop(PacketFilter(.goesTo(host: last)), sentBy: first)
      case .back: try lab.drop(PacketFilter(.goesTo(host: first)), sentBy: last)
      case .datagrams:
        try lab.drop(PacketFilter(.isDatagram, .goesTo(host: last)), sentBy: first)
        try lab.drop(PacketFilter(.isDatagram, .goesTo(host: first)), sentBy: last)
      }
    }
  }

  private static let cases: [(cut: Cut, hosts: Int)] =
    Cut.allCases.map { ($0, 3) } + [(.datagrams, 2)]

  @Test(arguments: cases)
  func `Replication waits and locks route around a broken link within three seconds`(
    cut: Cut,
    hosts: Int
  ) async throws {
    let lab = try NetworkLab(hosts: hosts)
    let nodes = try await lab.startAll(interval: .milliseconds(500))
    // A node that has just joined can't acquire locks yet, so wait until both can.
    try await nodes[0].ask("lock key", answer: "locked")
    try await nodes[hosts - 1].ask("lock key", answer: "locked")
    try cut.make(between: 1, and: hosts, in: lab)
    for round in 1...2 {
      for node in [nodes[0], nodes[hosts - 1]] {
        try await node.ask("set key \(round)", answer: "version")
        for (question, answer) in [("lock key", "locked"), ("spread", "spread")] {
          let start = MonotonicClock.now()
          let line = try await node.ask(question, answer: answer)
          let time = line.time.since(start).wholeMilliseconds
          report("\(cut), \(hosts) hosts, round \(round): \(node.name)'s \(question): \(time) ms")
          #expect(time <= 3_000, "\(transcripts(nodes))")
        }
      }
    }
    for node in nodes { #expect(node.first("event down", after: .zero) == nil) }
  }
}
