import GrapevineTransport

/// A UDP and a TCP socket that are already bound to the same address and port, by systemd or by a
/// process that this one replaces.
///
/// Pass them to one node in ``Node/Configuration/sockets``. If the configuration is valid, the node
/// owns the sockets from then on: it closes them when it stops or fails to start. The node doesn't
/// close a descriptor that isn't a socket of the expected kind.
///
/// With the transport ``Node/Transport/streams``, the node needs only the TCP socket, and closes
/// the UDP socket.
public final class BoundSockets: Sendable {
  /// The descriptor of the UDP socket; nil if there is none.
  public let datagrams: Int32?
  /// The descriptor of the TCP socket, which need not listen yet.
  public let listener: Int32
  private let isClaimed = Locked(false)

  /// Creates a pair from the descriptors of a UDP and a TCP socket.
  public init(datagrams: Int32, listener: Int32) {
    self.datagrams = datagrams
    self.listener = listener
  }

  /// Creates an instance with only a TCP socket, for a node with the transport
  /// ``Node/Transport/streams``.
  public init(listener: Int32) {
    datagrams = nil
    self.listener = listener
  }

  /// Claims the sockets for a node; throws if another node has already claimed them.
  func claim() throws(NodeError) -> BoundSockets {
    let isFirst = self.isClaimed.withLock { isClaimed in
      defer { isClaimed = true }
      return !isClaimed
    }
    guard isFirst else {
      throw NodeError(
        .invalidConfiguration,
        value: description,
        reason: "these sockets were given to a node before: give each node its own"
      )
    }
    return self
  }
}

extension BoundSockets: CustomStringConvertible {
  /// The descriptors, as in `descriptors 3 and 4` or `descriptor 3`.
  public var description: String {
    datagrams.map { "descriptors \($0) and \(listener)" } ?? "descriptor \(listener)"
  }
}
