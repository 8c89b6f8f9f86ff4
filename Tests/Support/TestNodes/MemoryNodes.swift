package import Grapevine
package import GrapevineTesting

/// A timeout that is long enough even on a busy machine.
package let testTimeout: Duration = .seconds(120)

/// Puts a node's timers out of reach of a stall of ten seconds.
///
/// Such a stall causes no down member, lost lock or broken stream. A silent member is declared down
/// after 15 s. Grace periods count in intervals, so a shorter interval tolerates less.
@Sendable package func tolerateStalls(_ configuration: inout Node.Configuration) {
  configuration.gossip.interval = .milliseconds(150)
  configuration.gossip.suspicionGrace = 100
  configuration.gossip.singleSuspicionGrace = 1_000
  configuration.gossip.streamTimeout = testTimeout
  configuration.gossip.memberExpiry = .seconds(3_600)
}

/// Makes a node declare a silent member down within a fraction of a second.
///
/// A stall can get a healthy member declared down too, until it refutes that. So a quick test may
/// wait for a state of such nodes, but must not expect that a member stays live.
@Sendable package func detectSilenceQuickly(_ configuration: inout Node.Configuration) {
  tolerateStalls(&configuration)
  configuration.gossip.interval = .milliseconds(30)
  configuration.gossip.suspicionGrace = 2
  configuration.gossip.singleSuspicionGrace = 20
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
