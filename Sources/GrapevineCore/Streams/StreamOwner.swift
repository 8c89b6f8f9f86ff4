/// The part of the engine that opened a stream, and gets its outcome.
enum StreamOwner: Sendable, Hashable {
  /// The stream is inbound.
  case peer
  case join(JoinTicket)
  case leave
  case antiEntropy
  case inquiries
  case courier
  /// The failure detector asks whether a member answers.
  case probe
  case liveness
  /// The failure detector checks whether a member's process has ended.
  case exitCheck
  /// A user asks whether a member answers.
  case reach
  /// This node asks another process that has its name.
  case nameCheck
  /// This node asks a member whose name a newcomer wants.
  case takeover
  /// The hello tells the peer of this node; nothing waits for the answer.
  case nobody

  /// Whether the owner's streams count against `outboundStreamLimit`; the others have limits of
  /// their own.
  var sharesOutboundLimit: Bool {
    switch self {
    case .peer, .liveness, .exitCheck: false
    default: true
    }
  }

  var joinTicket: JoinTicket? {
    if case .join(let ticket) = self { ticket } else { nil }
  }
}
