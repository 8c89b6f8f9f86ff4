import TestSupport
import Glibc
import Grapevine
import GrapevineCore
import GrapevineTransport
import TestNodes
import Testing

/// Starts a node on a free loopback port, and keeps it until the test ends.
///
/// In a quick test, the node has the settings of `tolerateStalls`. To get a member declared down,
/// use ``crash(_:seenBy:)`` or `detectSilenceQuickly`. A slow test may depend on real time, so its
/// nodes have an interval of 30 ms, the default grace periods and a stream timeout of 2 s.
func makeNode(
  _ name: String? = nil,
  _ adjust: (inout Node.Configuration) -> Void = { _ in }
) throws(NodeError) -> Node {
  let node = try makeMortalNode(name, adjust)
  NodesStay.keep(node)
  return node
}

/// Starts a node that stops when the caller releases it.
func makeMortalNode(
  _ name: String? = nil,
  _ adjust: (inout Node.Configuration) -> Void = { _ in }
) throws(NodeError) -> Node {
  var configuration = Node.Configuration()
  configuration.bind = "127.0.0.1:0"
  configuration.name = name
  if isInSlowTest {
    configuration.gossip.interval = .milliseconds(30)
    configuration.gossip.streamTimeout = .seconds(2)
  } else {
    tolerateStalls(&configuration)
  }
  configuration.logSink = nil
  configuration.trustsNetwork = true
  adjust(&configuration)
  return try Node(configuration)
}

/// Binds a port that was just freed, and retries while it is still in use.
///
/// A child process that another test spawns holds a copy of every descriptor until it calls exec,
/// so a closed port can stay bound that long.
func bindingAgain<Result>(_ body: () throws -> Result) throws -> Result {
  for _ in 0..<2_000 {
    do {
      return try body()
    } catch let error as NodeError where error.code == .addressInUse {
      usleep(1_000)
    } catch let error as SystemError where error.code == EADDRINUSE {
      usleep(1_000)
    }
  }
  return try body()
}

/// Starts nodes with these names and joins them all to the first.
func makeCluster(
  _ names: String...,
  adjust: (inout Node.Configuration) -> Void = { _ in }
) async throws -> [Node] {
  var nodes: [Node] = []
  for name in names {
    let node = try makeNode(name, adjust)
    if let first = nodes.first { try await node.join([first.address.description]) }
    nodes.append(node)
  }
  try await eventually("all know all") {
    nodes.allSatisfy { $0.liveMemberCount == nodes.count }
  }
  return nodes
}

extension Node {
  /// Repeats a join until one call has joined `count` nodes, and returns their names.
  ///
  /// After a stall, a call leaves out the nodes that missed its grace period.
  func join(_ addresses: [String], until count: Int) async throws -> [String] {
    while true {
      let names = try await join(addresses)
      if names.count >= count { return names }
    }
  }
}

/// Waits until `observers` would detect the exit of any live member through a liveness connection.
///
/// The cluster must have at most four members, so that each observes all others.
func waitForLivenessConnections(of observers: some Collection<Node>) async throws {
  try await eventually("the liveness connections are open") {
    observers.allSatisfy { node in
      node.runtime.inspectEngine { engine, _ in
        engine.livenessCounts.watched == engine.liveMemberCount - 1
      }
    }
  }
}

/// Closes `node` so that `observers` detect its exit, and waits until they have declared it down.
///
/// After a stall, an observer falls back to the grace period, which counts only the time in which
/// it runs. So only the test's time limit ends this wait.
func crash(_ node: Node, seenBy observers: some Collection<Node>) async throws {
  try await eventually("the observers list it") {
    observers.allSatisfy { $0.member(named: node.name)?.isLive == true }
  }
  try await waitForLivenessConnections(of: observers)
  node.close()
  while observers.contains(where: { $0.member(named: node.name)?.isLive == true }) {
    try await Task.sleep(for: .milliseconds(2))
  }
}

/// A gate that blocks threads until it is opened, and records whether one has arrived.
final class Gate: Sendable {
  private let state = Locked((arrived: false, open: false))

  var hasVisitor: Bool { state.withLock { $0.arrived } }

  /// Blocks until the gate is open, for at most `testTimeout`.
  func pass() {
    state.withLock { $0.arrived = true }
    _ = state.wait(atMost: testTimeout) { $0.open ? () : nil }
  }

  func open() {
    state.withLockNotifying { $0.open = true }
  }
}
