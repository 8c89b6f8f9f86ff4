import TestSupport
import Grapevine
import GrapevineTransport
import Testing

/// Tests TCP-only nodes on networks that drop UDP or lose a link.
@Suite(
  .serialized,
  .amongFew,
  .timeLimit(.minutes(3))
)
struct TunnelLinkTests {
  private let interval = Duration.milliseconds(Environment.isFull ? 500 : 100)

  @Test func `TCP-only hosts form a cluster on a network that drops UDP`() async throws {
    let lab = try NetworkLab(hosts: 8)
    for host in 1...8 { try lab.drop(PacketFilter(.isDatagram), sentBy: host) }
    let nodes = try await lab.startAll(interval: interval, options: ["tcp-only"])
    let start = MonotonicClock.now()
    for node in nodes { try await node.ask("set key value", answer: "version") }
    try await agree(nodes)
    let took = MonotonicClock.now().since(start)
    report("tunnels: all agree after \(took.wholeMilliseconds) ms")
    try await Task.sleep(for: interval * 20)
    for node in nodes {
      #expect(node.first("event down", after: .zero) == nil, "\(transcripts(nodes))")
      // No probe had to fall back to a stream.
      #expect(try await node.metric("streamAnswers") == 0)
    }
    for host in 1...8 { #expect(try lab.dropCount(at: host) == 0) }
  }

  @Test func `An unplugged host is declared down and recovers when it is plugged in again`()
    async throws
  {
    let lab = try NetworkLab(hosts: 4)
    let nodes = try await lab.startAll(interval: interval, options: ["tcp-only"])
    let cut = MonotonicClock.now()
    try lab.unplug(4)
    for node in nodes[..<3] {
      let down = try await node.event("down d#", after: cut)
      report("tunnels: \(node.name) says down after \(down.time.since(cut).wholeMilliseconds) ms")
    }
    for node in nodes { try await node.ask("set key value", answer: "version") }
    try await Task.sleep(for: interval * 100)
    let healed = MonotonicClock.now()
    try lab.plug(4)
    for node in nodes[..<3] { _ = try await node.event("up d#", after: healed) }
    try await agree(nodes)
    let time = MonotonicClock.now().since(healed).wholeMilliseconds
    report("tunnels: all agree \(time) ms after it healed")
    for node in nodes[..<3] {
      for other in nodes[..<3] where other !== node {
        #expect(node.story(of: other.name) == ["joined"], "\(transcripts(nodes))")
      }
    }
  }
}
