import GrapevineCore

@testable import Grapevine

/// Raises the timeouts of streams and tunnels, so that no stall closes a healthy connection.
@Sendable func keepConnections(_ configuration: inout Node.Configuration) {
  let timeout = Duration.seconds(600)
  configuration.gossip.streamTimeout = timeout
  configuration.statusPage.timeout = timeout
  configuration.tunnelLimits.openTimeout = timeout
  configuration.tunnelLimits.checkTimeout = timeout
  configuration.tunnelLimits.preambleTimeout = timeout
  configuration.tunnelLimits.stallLimit = timeout
}

/// Makes a node act only on events, so that no stall costs it a member, a lock or a connection.
///
/// Updates still replicate by push. For locks, `tolerateStalls` isn't enough, because some leases
/// always last four intervals. Don't use this in a test that needs heartbeats, liveness connections
/// or a change of voters, which all take a few intervals.
@Sendable func stopTimers(_ configuration: inout Node.Configuration) {
  keepConnections(&configuration)
  configuration.gossip.interval = .seconds(10)
  configuration.gossip.suspicionGrace = 2
  configuration.gossip.lockGrace = .milliseconds(25)
}
