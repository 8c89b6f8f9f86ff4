/// The part of the engine that opened a stream, and that receives its outcome.
enum StreamOwner: Sendable, Hashable {
  /// The stream is inbound.
  case peer
  case join(JoinTicket)
  case leave
  case antiEntropy
  /// Anti-entropy only fetches entries, and leaves it to the peer to fetch what the peer lacks.
  case download
  case inquiries
  case courier
  /// The failure detector checks whether a member answers.
  case probe
  /// This node checks whether any member hears it.
  case muteCheck
  case liveness
  /// The failure detector checks whether a member's process has ended.
  case exitCheck
  /// This node checks whether the process of a missing voter has ended.
  case voterCheck
  /// The user checks whether a member is reachable.
  case reachability
  /// A checkup tests a path.
  case checkup
  /// This node checks on another process that has the same name.
  case nameCheck
  /// This node checks on a member whose name a new instance claims.
  case takeover
  /// The stream's hello only announces this node to the peer; no component waits for the reply.
  case announcement

  /// Whether the owner's streams count against `outboundStreamLimit`.
  ///
  /// The streams of the other owners have separate limits.
  var sharesOutboundLimit: Bool {
    switch self {
    case .peer, .muteCheck, .liveness, .exitCheck, .checkup: false
    default: true
    }
  }

  var joinTicket: JoinTicket? {
    if case .join(let ticket) = self { ticket } else { nil }
  }
}
