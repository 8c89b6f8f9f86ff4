/// How much room a node's link has.
package enum LinkState: Sendable {
  /// Delay comes first, so a change takes several ways.
  case free
  /// Packets wait in queues, so a change takes one way, and a backlog takes no stream.
  case loaded
  /// The link can't carry the changes, so the node is detached, and paces them.
  case full
}

/// What a node knows about the two links between itself and a peer.
struct Links: Sendable {
  let own: LinkState
  let isPeerFull: Bool
  /// The state that this node's full link is sending; newer entries would make the peer skip keys.
  var upload: MemberRecord?

  var areFree: Bool { own == .free && !isPeerFull }
}
