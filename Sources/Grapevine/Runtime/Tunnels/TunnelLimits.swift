/// The limits and timeouts of a node's tunnels; see `Node.Transport`.
package struct TunnelLimits: Sendable {
  /// The maximum number of outbound tunnels.
  package var outboundLimit = 256
  /// The maximum number of outbound tunnels that the peer has not accepted yet.
  package var openingLimit = 64
  /// The maximum number of handshakes in flight; see ``DialQueue``.
  package var handshakeLimit: Int = 64
  /// The shortest time for which a dial counts toward `handshakeLimit`.
  package var turnTime: Duration = .milliseconds(500)
  /// The assumed duration of a handshake, until the node has measured some.
  package var initialHandshakeTime: Duration = .zero
  /// The maximum number of inbound tunnels.
  package var inboundLimit = 256
  /// The maximum number of inbound connections that have not identified themselves yet.
  package var unidentifiedLimit = 128
  /// The time without a packet after which the sender closes a tunnel.
  package var idleTime = Duration.seconds(30)
  /// The time without a packet after which the receiver closes a tunnel.
  package var inboundIdleTime = Duration.seconds(60)
  /// The timeout from the start of a dial to the peer's acceptance.
  package var openTimeout = Duration.seconds(3)
  /// The minimum time between two keep-alive checks of a tunnel that is in use.
  package var checkInterval = Duration.seconds(2)
  /// How long the peer has to confirm a keep-alive check.
  package var checkTimeout = Duration.seconds(4)
  /// The timeout for an inbound connection to identify itself.
  package var preambleTimeout = Duration.seconds(5)
  /// How long queued bytes may make no progress before the tunnel fails.
  package var stallLimit = Duration.seconds(5)
  /// The maximum number of bytes queued for one tunnel; further packets are dropped.
  package var queueLimit = 64 << 10
  /// The approximate size of a tunnel's kernel send buffer, in addition to `queueLimit`.
  package var kernelBufferSize = 64 << 10
  /// The maximum number of bytes queued for the loop; further packets are dropped.
  package var mailboxLimit = 1 << 20
  /// The maximum total size of partially received packets across all tunnels.
  package var partialByteLimit = 4 << 20
  /// The initial back-off after a tunnel fails; it doubles with each failure up to
  /// `maximumBackoff`.
  package var initialBackoff = Duration.milliseconds(200)
  package var maximumBackoff = Duration.seconds(5)
  /// The maximum number of endpoints whose back-off is tracked.
  package var backoffEntryLimit = 1_024

  package init() {}
}
