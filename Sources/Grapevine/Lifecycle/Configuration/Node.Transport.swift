extension Node {
  /// The transport of a node's packets; all nodes of a cluster need the same one.
  public enum Transport: Sendable, Hashable {
    /// Packets go over UDP, streams over TCP.
    ///
    /// It causes less traffic than ``streams``, and a lost packet doesn't delay the next.
    case datagramsAndStreams

    /// Packets go over TCP too, for networks that drop UDP; the node opens no UDP socket.
    ///
    /// A node opens a connection to each member that it has packets for, and closes the connection
    /// after 30 s without a packet. The node keeps at most 256 inbound and 256 outbound
    /// connections; beyond that it closes the least recently used connection. Packets can still be
    /// lost if the connection fails, or if the peer reads more slowly than this node sends.
    case streams
  }
}
