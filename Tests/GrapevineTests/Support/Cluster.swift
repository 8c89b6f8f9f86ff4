import TestSupport
import Glibc
import Grapevine
import GrapevineTransport
import Testing

/// Starts a node with a short interval on a free loopback port, and keeps it until the test ends.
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
  configuration.gossip.interval = .milliseconds(30)
  configuration.gossip.streamTimeout = .seconds(2)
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

/// A gate that blocks threads until it is opened, and records whether one has arrived.
final class Gate: Sendable {
  private let state = Locked((arrived: false, open: false))

  var hasVisitor: Bool { state.withLock { $0.arrived } }

  /// Blocks until the gate is open, for at most 30 seconds.
  func pass() {
    state.withLock { $0.arrived = true }
    _ = state.wait(atMost: .seconds(30)) { $0.open ? () : nil }
  }

  func open() {
    state.withLockNotifying { $0.open = true }
  }
}
