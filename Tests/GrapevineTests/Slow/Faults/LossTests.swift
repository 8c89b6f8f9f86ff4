import TestSupport
import Grapevine
import GrapevineTransport
import Testing

/// Tests packet loss that is one-way, random, or caused by failing sends.
@Suite(
  .serialized,
  .amongFew,
  .timeLimit(.minutes(3))
)
struct LossTests {
  private let interval = Duration.milliseconds(Environment.isFull ? 500 : 100)

  @Test func `A one-way cut brings no member down and doesn't block replication`() async throws {
    let lab = try NetworkLab(hosts: 4)
    let nodes = try await lab.startAll(interval: interval)
    try lab.drop(PacketFilter(.goesTo(host: 2)), sentBy: 1)
    let cut = MonotonicClock.now()
    for count in 1...4 {
      for node in nodes[..<2] { try await node.ask("set count \(count)", answer: "version") }
      try await agree(nodes)
      try await Task.sleep(for: interval * 10)
    }
    for node in nodes {
      #expect(node.first("event down", after: cut) == nil, "\(transcripts(nodes))")
    }
    // The second host probed the first, and relays answered on its behalf.
    #expect(try await nodes[1].metric("relayAnswers") > 0)
  }

  /// Each kind of rejecting route makes the send call fail with its own error.
  @Test(arguments: [
    ("prohibit", "forbidden"), ("unreachable", "unreachable"), ("blackhole", "unreachable"),
  ])
  func `A peer behind a rejecting route is reached through other members`(
    route: String,
    counter: String
  ) async throws {
    let lab = try NetworkLab(hosts: 3)
    let nodes = try await lab.startAll(interval: interval)
    let cut = MonotonicClock.now()
    try lab.run("ip -n host1 route add \(route) \(NetworkLab.address(of: 2))/32")
    for node in nodes { try await node.ask("set key value", answer: "version") }
    try await Task.sleep(for: interval * 20)
    try await agree(nodes)
    for node in nodes {
      #expect(node.first("event down", after: cut) == nil, "\(transcripts(nodes))")
    }
    #expect(try await nodes[0].count(Substring(counter), of: "transport") > 0)
  }

  @Test func `A host that can receive but not send is down, and declares no member down`()
    async throws
  {
    let lab = try NetworkLab(hosts: 4)
    let nodes = try await lab.startAll(interval: interval)
    try lab.drop(PacketFilter(), sentBy: 4)
    let cut = MonotonicClock.now()
    for node in nodes[..<3] {
      let down = try await node.event("down d#", after: cut)
      report("mute: \(node.name) says down after \(down.time.since(cut).wholeMilliseconds) ms")
    }
    try await Task.sleep(for: interval * 30)
    #expect(nodes[3].first("event down", after: cut) == nil, "\(transcripts(nodes))")
    let healed = MonotonicClock.now()
    try lab.dropNothing(at: 4)
    for node in nodes[..<3] { _ = try await node.event("up d#", after: healed) }
    try await agree(nodes)
    for node in nodes[..<3] {
      #expect(node.story(of: "d") == ["joined", "down", "up"], "\(transcripts(nodes))")
    }
  }

  @Test func `A host that can send but not receive brings no other member down`() async throws {
    let lab = try NetworkLab(hosts: 4)
    let nodes = try await lab.startAll(interval: interval)
    let cut = MonotonicClock.now()
    try lab.drop(PacketFilter(), onWayTo: 4)
    // The host and the others declare each other down, because no round trip succeeds.
    for node in nodes[..<3] { _ = try await nodes[3].event("down \(node.name)#", after: cut) }
    for node in nodes[..<3] { _ = try await node.event("down d#", after: cut) }
    try await Task.sleep(for: interval * 20)
    try lab.dropNothing(at: 4)
    try await agree(nodes)
    for node in nodes[..<3] {
      #expect(node.story(of: "d") == ["joined", "down", "up"], "\(transcripts(nodes))")
      for other in nodes[..<3] where other !== node {
        #expect(node.story(of: other.name) == ["joined"], "\(transcripts(nodes))")
      }
    }
  }

  @Test func `Random packet loss brings no member down and doesn't block replication`()
    async throws
  {
    let lab = try NetworkLab(hosts: 5)
    let nodes = try await lab.startAll(interval: interval)
    let before = MonotonicClock.now()
    for host in 1...5 { try lab.drop(PacketFilter(.isDrawn(chance: 0.25)), sentBy: host) }
    for count in 1...5 {
      for node in nodes { try await node.ask("set count \(count)", answer: "version") }
      let start = MonotonicClock.now()
      try await agree(nodes)
      report("loss: all agree after \(MonotonicClock.now().since(start).wholeMilliseconds) ms")
      try await Task.sleep(for: interval * (Environment.isFull ? 40 : 10))
    }
    for node in nodes {
      #expect(node.first("event down", after: before) == nil, "\(transcripts(nodes))")
    }
    for host in 1...5 { #expect(try lab.dropCount(at: host) > 0) }
  }
}
