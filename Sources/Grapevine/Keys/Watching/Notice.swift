/// An element of an ``EventStream``: an event, or the number of missed events.
public enum Notice: Sendable, Hashable, Codable {
  /// Something happened to another member.
  case event(Event)
  /// The reader was so slow that its queue filled up, and `count` events were dropped.
  ///
  /// `members` is a fresh snapshot; events resume from it.
  case missed(count: Int, members: [Member])
}

extension Notice: CustomStringConvertible {
  /// The event in words, or how many were missed.
  public var description: String {
    switch self {
    case .event(let event): event.description
    case .missed(let count, let members): "\(count) events missed; \(members.count) members known"
    }
  }
}
