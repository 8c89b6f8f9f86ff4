internal import Glibc

/// Counters for a node's non-fatal socket errors and for its tunnels.
package struct TransportMetrics: Sendable, Hashable {
  /// Outgoing datagrams dropped because the send buffer was full.
  package var sendsBufferFull = 0
  /// Outgoing datagrams dropped because the kernel was out of memory (`ENOBUFS`, `ENOMEM`).
  package var sendsWithoutMemory = 0
  /// Outgoing datagrams that failed because an earlier datagram caused an ICMP "port unreachable".
  package var sendsRefused = 0
  /// Outgoing datagrams that failed because the destination was unreachable from this socket.
  package var sendsUnreachable = 0
  /// Outgoing datagrams that exceeded the path MTU or the kernel's size limit.
  ///
  /// A datagram that exceeds only the path MTU is resent in fragments.
  package var sendsTooLarge = 0
  /// Outgoing datagrams that a firewall rejected.
  package var sendsForbidden = 0
  /// Outgoing datagrams that failed for any other reason.
  package var sendsFailedOtherwise = 0
  /// Outgoing datagrams that failed because the socket had been shut down or destroyed externally.
  package var sendsAfterShutdown = 0
  /// Outgoing packets dropped because their tunnel failed to open, or closed before they were sent.
  package var sendsWithoutTunnel = 0
  /// Received datagrams dropped because they did not fit in the receive buffer.
  package var receivesTruncated = 0
  /// Receive calls that failed.
  package var receivesFailed = 0
  /// Inbound connections that failed before they were accepted.
  package var acceptsFailed = 0
  /// The number of times that the listener paused for lack of descriptors or memory.
  package var acceptsExhausted = 0
  /// Outbound tunnels that the peer accepted.
  package var tunnelsOpened = 0
  /// Inbound tunnels that this node accepted.
  package var tunnelsAccepted = 0
  /// Tunnels that could not be opened, or that the peer aborted or stopped reading.
  package var tunnelsFailed = 0
  /// Tunnels that were evicted in favor of new ones.
  package var tunnelsEvicted = 0
  /// Inbound tunnels refused because this node uses UDP.
  package var tunnelsUnwanted = 0
  /// Inbound tunnels refused because they violated the protocol.
  package var tunnelsMalformed = 0
  /// Connections closed because they did not complete the tunnel handshake in time.
  package var tunnelsTimedOut = 0

  package init() {}
}

extension TransportMetrics {
  /// Adds the datagram send failures that `other` has counted.
  package mutating func addSendFailures(of other: TransportMetrics) {
    sendsBufferFull += other.sendsBufferFull
    sendsWithoutMemory += other.sendsWithoutMemory
    sendsRefused += other.sendsRefused
    sendsUnreachable += other.sendsUnreachable
    sendsTooLarge += other.sendsTooLarge
    sendsForbidden += other.sendsForbidden
    sendsFailedOtherwise += other.sendsFailedOtherwise
    sendsAfterShutdown += other.sendsAfterShutdown
  }

  /// Counts a datagram that was not sent.
  package mutating func countFailedSend(_ error: SystemError) {
    switch error.code {
    case ENOBUFS, ENOMEM: sendsWithoutMemory += 1
    case ECONNREFUSED: sendsRefused += 1
    case EHOSTUNREACH, ENETUNREACH, EHOSTDOWN, ENETDOWN, EADDRNOTAVAIL, EAFNOSUPPORT, EINVAL:
      sendsUnreachable += 1
    case EMSGSIZE: sendsTooLarge += 1
    case EPERM, EACCES: sendsForbidden += 1
    case EPIPE, ECONNABORTED: sendsAfterShutdown += 1
    default: sendsFailedOtherwise += 1
    }
  }
}
