import GrapevineTransport

/// Counters for a node's sockets: non-fatal failures, and connections that carry packets over TCP.
public struct SocketMetrics: Sendable, Hashable, Codable {
  /// Packets that were not sent, or were sent in fragments, by reason.
  public let failedSends: [SendFailure: Int]
  /// Received packets dropped because they were larger than the receive buffer.
  public let truncatedReceives: Int
  /// Failed receive calls.
  public let failedReceives: Int
  /// Inbound connections that failed before they were accepted.
  public let failedAccepts: Int
  /// Times that the node paused accepting because the process or the system had no file descriptors
  /// or memory left.
  public let exhaustedAccepts: Int
  /// Tunnels that the node opened.
  ///
  /// A tunnel is a TCP connection that carries packets; see ``Node/Transport``.
  public let openedTunnels: Int
  /// Tunnels that the node accepted.
  public let takenTunnels: Int
  /// Tunnels that failed to open, broke, or stalled because the peer read nothing.
  public let failedTunnels: Int
  /// Tunnels that this node closed, by reason.
  public let refusedTunnels: [TunnelRefusal: Int]

  /// Why a packet was not sent.
  public enum SendFailure: String, Sendable, Hashable, CaseIterable, Codable,
    CodingKeyRepresentable
  {
    /// The socket's send buffer was full.
    case noRoom = "no_room"
    /// The system had no memory (`ENOBUFS`, `ENOMEM`).
    case noMemory = "no_memory"
    /// The system reported that an earlier packet reached a closed port.
    ///
    /// Only connected sockets get this report.
    case refused
    /// No connection to the target could be opened, or it broke before the packet was sent.
    case noTunnel = "no_tunnel"
    /// There is no route from this socket to the target.
    case unreachable
    /// The packet exceeded the path's MTU and was sent in fragments, which many networks drop.
    case tooLarge = "too_large"
    /// A firewall rejected the packet.
    case forbidden
    /// Any other reason.
    case other
  }

  /// Why the node closed a tunnel, a TCP connection that carries packets.
  public enum TunnelRefusal: String, Sendable, Hashable, CaseIterable, Codable,
    CodingKeyRepresentable
  {
    /// This node uses UDP, so the peer is configured with a different transport.
    case unwanted
    /// The peer violated the wire format.
    case malformed
    /// The peer did not identify the connection in time.
    case late
    /// The node was at its connection limit, and evicted this connection for a new one.
    case displaced
  }

  init(_ metrics: TransportMetrics) {
    failedSends = [
      .noRoom: metrics.sendsBufferFull,
      .noMemory: metrics.sendsWithoutMemory,
      .refused: metrics.sendsRefused,
      .noTunnel: metrics.sendsWithoutTunnel,
      .unreachable: metrics.sendsUnreachable,
      .tooLarge: metrics.sendsTooLarge,
      .forbidden: metrics.sendsForbidden,
      .other: metrics.sendsFailedOtherwise + metrics.sendsAfterShutdown,
    ]
    truncatedReceives = metrics.receivesTruncated
    failedReceives = metrics.receivesFailed
    failedAccepts = metrics.acceptsFailed
    exhaustedAccepts = metrics.acceptsExhausted
    openedTunnels = metrics.tunnelsOpened
    takenTunnels = metrics.tunnelsAccepted
    failedTunnels = metrics.tunnelsFailed
    refusedTunnels = [
      .unwanted: metrics.tunnelsUnwanted,
      .malformed: metrics.tunnelsMalformed,
      .late: metrics.tunnelsTimedOut,
      .displaced: metrics.tunnelsEvicted,
    ]
  }
}

extension SocketMetrics: CustomStringConvertible {
  /// The failures that occurred with their counts, such as `failed sends: refused 2`, or `no socket
  /// failures`.
  public var description: String {
    let sends = SendFailure.allCases.compactMap { reason in
      failedSends[reason].flatMap { $0 > 0 ? "\(reason.rawValue) \($0)" : nil }
    }
    var parts = sends.isEmpty ? [] : ["failed sends: \(sends.joined(separator: ", "))"]
    let others = [
      ("truncated receives", truncatedReceives), ("failed receives", failedReceives),
      ("failed accepts", failedAccepts), ("accepts paused for lack of resources", exhaustedAccepts),
      ("failed connections for packets", failedTunnels),
    ]
    for (text, count) in others where count > 0 { parts.append("\(text): \(count)") }
    let refusals = TunnelRefusal.allCases.compactMap { reason in
      refusedTunnels[reason].flatMap { $0 > 0 ? "\(reason.rawValue) \($0)" : nil }
    }
    if !refusals.isEmpty {
      parts.append("closed connections for packets: \(refusals.joined(separator: ", "))")
    }
    return parts.isEmpty ? "no socket failures" : parts.joined(separator: "; ")
  }
}
