import TestSupport
import Grapevine
import GrapevineTransport
import Testing

/// Tests unplugged and slow network links.
@Suite(
  .serialized,
  .amongFew,
  .timeLimit(.minutes(3))
)
struct LinkTests {
  private let interval = Duration.milliseconds(Environment.isFull ? 500 : 100)

  @Test(arguments: Unplugging.allCases, AddressFamily.allCases)
  func `A disconnected host is declared down, and is up again when it reconnects`(
    way: Unplugging,
    family: AddressFamily
  ) async throws {
    let lab = try NetworkLab(hosts: 4, family: family)
    let nodes = try await lab.startAll(interval: interval)
    let cut = MonotonicClock.now()
    try way.cut(4, in: lab)
    for node in nodes[..<3] {
      let down = try await node.event("down d#", after: cut)
      let time = down.time.since(cut).wholeMilliseconds
      report("\(way), \(family): \(node.name) says down after \(time) ms")
      #expect(Duration(down.time.since(cut)) < interval * 30)
    }
    try await nodes[0].ask("set key near", answer: "version")
    try await nodes[3].ask("set key far", answer: "version")
    // The isolated host declares the others down on its own.
    for node in nodes[..<3] { _ = try await nodes[3].event("down \(node.name)#", after: cut) }
    let healed = MonotonicClock.now()
    try way.restore(4, in: lab)
    for node in nodes[..<3] {
      let up = try await node.event("up d#", after: healed)
      let time = up.time.since(healed).wholeMilliseconds
      report("\(way), \(family): \(node.name) says up after \(time) ms")
    }
    try await agree(nodes)
    try await Task.sleep(for: interval * 10)
    for node in nodes[..<3] {
      #expect(node.story(of: "d") == ["joined", "down", "up"], "\(transcripts(nodes))")
      #expect(nodes[3].story(of: node.name) == ["joined", "down", "up"], "\(transcripts(nodes))")
      for other in nodes[..<3] where other !== node {
        #expect(node.story(of: other.name) == ["joined"], "\(transcripts(nodes))")
      }
    }
    let unreachable = try await nodes[3].count("unreachable", of: "transport")
    #expect((unreachable > 0) == (way == .interfaceDown))
  }

  @Test func `Unplugging a host during a large transfer only delays the transfer`()
    async throws
  {
    let lab = try NetworkLab(hosts: 3)
    let nodes = try await lab.startAll(interval: interval, options: ["stream-timeout=1000"])
    try lab.setRate("4mbit", of: 3)
    try lab.unplug(3)
    for node in nodes { try await node.ask("fill large 5 100000", answer: "version") }
    for _ in 1...2 {
      try lab.plug(3)
      let limit = MonotonicClock.now() + .seconds(20)
      let received = try await nodes[2].metric("streamBytesIn")
      while try await nodes[2].metric("streamBytesIn") < received + 50_000 {
        try #require(MonotonicClock.now() < limit, "nothing arrives\n\(transcripts(nodes))")
      }
      try lab.unplug(3)
      // Longer than the stream timeout.
      try await Task.sleep(for: .milliseconds(1_200))
    }
    try lab.plug(3)
    try await agree(nodes, within: .seconds(60))
  }

  /// The link queues half a second of traffic and drops the rest.
  @Test func `Saturating a slow link with state brings no member down`() async throws {
    let lab = try NetworkLab(hosts: 3)
    let nodes = try await lab.startAll(interval: interval)
    try lab.setRate("2mbit", of: 3)
    let start = MonotonicClock.now()
    for node in nodes { try await node.ask("fill large 4 60000", answer: "version") }
    try await agree(nodes, within: .seconds(60))
    report("slow line: all agree after \(MonotonicClock.now().since(start).wholeMilliseconds) ms")
    for node in nodes {
      #expect(node.first("event down", after: start) == nil, "\(transcripts(nodes))")
    }
  }

  @Test(arguments: [1_500, 1_000])
  func `The halves of a partitioned cluster merge again after it heals`(maximumUnit: Int)
    async throws
  {
    let lab = try NetworkLab(hosts: 6, switches: 2)
    if maximumUnit < 1_500 {
      // The far half and its trunk have a smaller MTU and silently drop larger packets.
      for host in 4...6 { try lab.setMaximumUnit(maximumUnit, of: host) }
      try lab.setMaximumUnitOfTrunk(maximumUnit, 1)
    }
    let nodes = try await lab.startAll(interval: interval)
    let halves = [nodes[..<3], nodes[3...]]
    let cut = MonotonicClock.now()
    try lab.unplugTrunk(1)
    for (half, other) in [(halves[0], halves[1]), (halves[1], halves[0])] {
      for node in half {
        for lost in other { _ = try await node.event("down \(lost.name)#", after: cut) }
      }
    }
    for node in nodes {
      try await node.ask("fill while-split 40 100", answer: "version")
    }
    for half in halves {
      let first = try #require(half.first)
      try await first.ask("set key apart", answer: "version")
    }
    let healed = MonotonicClock.now()
    try lab.plugTrunk(1)
    try await agree(nodes)
    report(
      "split: all agree \(MonotonicClock.now().since(healed).wholeMilliseconds) ms after it healed"
    )
    try await Task.sleep(for: interval * 20)
    for half in halves {
      for node in half {
        for other in nodes where other !== node {
          let isNear = half.contains { $0 === other }
          let story: [Substring] = isNear ? ["joined"] : ["joined", "down", "up"]
          #expect(node.story(of: other.name) == story, "\(transcripts(nodes))")
        }
      }
    }
  }
}

/// A way to disconnect a host.
enum Unplugging: CaseIterable, Sendable {
  /// The switch port goes down: packets are lost, but no system call fails.
  case cablePulled
  /// The host's interface goes down: every send fails with an error.
  case interfaceDown

  func cut(_ host: Int, in lab: NetworkLab) throws {
    switch self {
    case .cablePulled: try lab.unplug(host)
    case .interfaceDown: try lab.run("ip -n host\(host) link set eth0 down")
    }
  }

  func restore(_ host: Int, in lab: NetworkLab) throws {
    switch self {
    case .cablePulled: try lab.plug(host)
    case .interfaceDown:
      try lab.run("ip -n host\(host) link set eth0 up")
      // An interface loses its IPv6 addresses when it goes down.
      if lab.family == .ipv6 { try lab.giveAddress(to: host) }
    }
  }
}
