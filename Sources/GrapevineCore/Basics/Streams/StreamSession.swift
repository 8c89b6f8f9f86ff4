/// The state of an open stream that other parts of the engine may read.
struct StreamSession: Sendable {
  enum Phase: Sendable, Hashable {
    /// Waiting for the connection.
    case connecting
    /// Waiting for the peer's first message.
    case handshake
    /// Both sides compare and exchange state.
    case exchanging
    /// The stream carries requests and replies, or channel records.
    case messaging
  }

  let id: StreamID
  let owner: StreamOwner
  let endpoint: Endpoint
  /// The stream's purpose, which is `sync` for an inbound stream until the hello arrives.
  var purpose: StreamPurpose
  var phase: Phase
  /// The member that the stream is meant for; after the handshake, the sender of the hello.
  var peer: MemberKey?
  var peerID: MemberID?
  /// When the stream times out.
  var deadline: Instant
  /// When the stream started, or last brought a part of an update.
  var progressAt: Instant
  /// The number of messages queued, excluding this node's opening hello.
  var sentCount = 0
  /// The number of messages received after the hello.
  var receivedCount = 0

  var isInbound: Bool { owner == .peer }

  /// Whether a join opened the stream, and the peer hasn't answered yet.
  var isUnansweredJoin: Bool { owner.joinTicket != nil && phase != .exchanging }
}
