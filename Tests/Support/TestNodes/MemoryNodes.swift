package import Grapevine
package import GrapevineTesting

/// A timeout that is long enough even on a busy machine.
package let testTimeout: Duration = .seconds(120)

/// Relaxes failure detection, so that a busy machine causes no down members or lost locks.
@Sendable package func tolerateStalls(_ configuration: inout Node.Configuration) {
  configuration.gossip.interval = .milliseconds(100)
  configuration.gossip.suspicionGrace = 100
  configuration.gossip.singleSuspicionGrace = 1_000
}

/// Starts a node with a short gossip interval.
package func makeNode(
  _ name: String,
  on network: MemoryNetwork,
  _ adjust: (inout Node.Configuration) -> Void = { _ in }
) throws -> Node {
  var configuration = Node.Configuration()
  configuration.logSink = nil
  configuration.use(network)
  configuration.name = name
  configuration.gossip.interval = .milliseconds(30)
  configuration.gossip.streamTimeout = .seconds(2)
  adjust(&configuration)
  return try Node(configuration)
}
