import TestSupport
import Grapevine
import Testing

/// Starts processes named `a`, `b`, … and waits until they know each other.
func makeChildren(
  _ count: Int,
  bind: String = "127.0.0.1:0",
  interval: Duration,
  expiry: Duration = .seconds(60),
  options: [String] = []
) async throws -> [ChildNode] {
  let nodes = try "abcdefgh".prefix(count).map { letter in
    try ChildNode(String(letter), bind: bind, interval: interval, expiry: expiry, options: options)
  }
  try await gather(nodes, interval: interval)
  return nodes
}

/// Joins all nodes to the first one and waits until they know each other.
func gather(_ nodes: [ChildNode], interval: Duration) async throws {
  let first = try await nodes[0].address()
  for node in nodes.dropFirst() {
    try await node.ask("join \(first)", answer: "joined \(nodes[0].name)")
  }
  for node in nodes {
    for other in nodes where other !== node {
      try await eventually("\(node.name) knows \(other.name)") {
        node.first("event joined \(other.name)#", after: .zero) != nil
      }
    }
  }
  // A failure detector is lenient until it has heartbeat statistics, so let it collect some.
  try await Task.sleep(for: interval * 10)
}

/// Waits until all nodes have the same state and see exactly these nodes as live members.
func agree(_ nodes: [ChildNode], within limit: Duration = .seconds(20)) async throws {
  let clock = ContinuousClock()
  let deadline = clock.now + limit
  while true {
    var states: Set<String> = []
    for node in nodes { states.insert(try await node.ask("state", answer: "state").text) }
    let isWhole = states.first?.hasSuffix("live \(nodes.count) known \(nodes.count)") == true
    if states.count == 1, isWhole { return }
    guard clock.now < deadline else {
      Issue.record("the nodes do not agree: \(states)\n\(transcripts(nodes))")
      throw TimeIsUp()
    }
    try await Task.sleep(for: .milliseconds(20))
  }
}

/// Waits until `node` knows a member at an address.
func expect(
  _ node: ChildNode,
  toKnow name: String,
  at address: String,
  within limit: Duration
) async throws {
  let deadline = ContinuousClock.now + limit
  var last = ""
  while ContinuousClock.now < deadline {
    last = try await node.ask("address-of \(name)", answer: "address-of").text
    if last.hasSuffix(" \(address)") { return }
    try await Task.sleep(for: .milliseconds(20))
  }
  Issue.record("\(node.name) knows \(last), not \(address)\n\(node.transcript)")
  throw TimeIsUp()
}

func transcripts(_ nodes: [ChildNode]) -> String {
  nodes.map(\.transcript).joined(separator: "\n")
}
