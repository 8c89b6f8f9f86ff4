/// What the parts of the engine may read of an open stream.
struct StreamSession: Sendable {
  enum Phase: Sendable, Hashable {
    /// Waiting for the connection.
    case connecting
    /// Waiting for the other side's first message.
    case greeting
    /// Both sides compare and exchange state.
    case exchanging
    /// Questions and answers pass, or the records of channels.
    case asking
  }

  let id: StreamID
  let owner: StreamOwner
  let endpoint: Endpoint
  /// For an inbound stream, `sync` until its hello has come.
  var purpose: StreamPurpose
  var phase: Phase
  /// The member that the stream is meant for; after the hello, the one that sent it.
  var peer: MemberKey?
  var peerID: MemberID?
  /// When the stream times out.
  var deadline: Instant
  /// When the stream began or last brought an update.
  var progressAt: Instant
  /// Messages queued, without this node's opening hello.
  var sentCount = 0
  /// Messages received after the hello.
  var receivedCount = 0

  var isInbound: Bool { owner == .peer }

  /// Whether a join opened the stream, and the peer hasn't answered yet.
  var isUnansweredJoin: Bool { owner.joinTicket != nil && phase != .exchanging }
}
