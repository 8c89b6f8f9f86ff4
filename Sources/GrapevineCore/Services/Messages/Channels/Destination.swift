/// The recipients of a channel's messages.
enum Destination: Hashable, Sendable {
  /// All members, which receive the messages along push trees.
  case everyone
  case member(MemberKey)

  /// The only recipient, or nil for a broadcast.
  var member: MemberKey? {
    switch self {
    case .everyone: nil
    case .member(let key): key
    }
  }
}
