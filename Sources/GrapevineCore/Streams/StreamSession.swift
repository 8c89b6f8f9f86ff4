/// One stream as the engine sees it.
struct StreamSession: Sendable {
  enum Direction: Sendable, Hashable {
    case inbound
    case outbound
  }

  enum Phase: Sendable, Hashable {
    /// Waiting for the connection.
    case connecting
    /// Waiting for the other side's first message.
    case greeting
    case exchanging
    /// Questions and answers pass, or the records of channels.
    case asking
  }

  let id: StreamID
  let direction: Direction
  let endpoint: Endpoint
  /// Known of an inbound stream when its first message has come.
  var purpose: StreamPurpose
  var ticket: JoinTicket?
  var phase: Phase
  var peer: MemberKey?
  var peerID: MemberID?
  /// When the stream is given up for silence.
  var deadline: Instant
  /// Until when a join has the stream to itself if nobody answers.
  var turnEndsAt = Instant.never
  /// Questions asked, and answers to this node's.
  var questionCount = 0
  var answerCount = 0

  var incoming: IncomingMessages
  var outgoing = OutgoingMessages()
  var sync: StreamSync

  /// The most questions of one stream.
  static let questionLimit = 256

  init(
    id: StreamID,
    direction: Direction,
    endpoint: Endpoint,
    purpose: StreamPurpose,
    deadline: Instant,
    messageLimit: Int,
    now: Instant
  ) {
    self.id = id
    self.direction = direction
    self.endpoint = endpoint
    self.purpose = purpose
    self.deadline = deadline
    phase = direction == .inbound ? .greeting : .connecting
    incoming = IncomingMessages(messageLimit: messageLimit)
    sync = StreamSync(progressAt: now)
  }

  /// Says that a join opened it and the peer has not said anything yet.
  var isUnansweredJoin: Bool { ticket != nil && phase != .exchanging }

  mutating func say(_ kind: FrameKind, _ payload: [UInt8] = []) {
    outgoing.say(kind, payload)
  }
}
