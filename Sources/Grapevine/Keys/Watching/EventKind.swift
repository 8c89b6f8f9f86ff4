/// One kind of event, for ``Node/watch(_:_:onMissed:)``.
///
/// ```swift
/// node.watch(.joined) { member in print("\(member) joined") }
/// ```
public struct EventKind<Payload: Sendable>: Sendable {
  let isAboutKeys: Bool
  let includes: @Sendable (Event) -> Bool
  /// Calls the closure with the payload of an event of this kind.
  let unpack: @Sendable (Event, (Payload) -> Void) -> Void

  /// Creates a kind whose closures are specialized for its payload, and so look up no types.
  @inline(__always)
  init(isAboutKeys: Bool = false, payload: @escaping @Sendable (Event) -> Payload?) {
    self.isAboutKeys = isAboutKeys
    includes = { payload($0) != nil }
    unpack = { event, body in payload(event).map(body) }
  }
}

extension EventKind where Payload == MemberID {
  /// A member became known.
  public static var joined: EventKind {
    EventKind { if case .joined(let id) = $0 { id } else { nil } }
  }

  /// A member announced that it is about to leave.
  public static var leaving: EventKind {
    EventKind { if case .leaving(let id) = $0 { id } else { nil } }
  }

  /// A member left deliberately.
  public static var left: EventKind {
    EventKind { if case .left(let id) = $0 { id } else { nil } }
  }

  /// A member was declared down.
  public static var down: EventKind {
    EventKind { if case .down(let id) = $0 { id } else { nil } }
  }

  /// A member that was down is live again.
  public static var up: EventKind {
    EventKind { if case .up(let id) = $0 { id } else { nil } }
  }

  /// A member that had left or was down has expired: this node has dropped its state.
  public static var expired: EventKind {
    EventKind { if case .expired(let id) = $0 { id } else { nil } }
  }
}

extension EventKind where Payload == (member: MemberID, entry: Entry) {
  /// A member's key has a new value.
  public static var keySet: EventKind {
    EventKind(isAboutKeys: true) {
      if case .keySet(let id, let entry) = $0 { (id, entry) } else { nil }
    }
  }
}

extension EventKind where Payload == (member: MemberID, key: String, version: Version) {
  /// A member's key was deleted.
  public static var keyDeleted: EventKind {
    EventKind(isAboutKeys: true) {
      if case .keyDeleted(let id, let key, let version) = $0 { (id, key, version) } else { nil }
    }
  }
}

extension EventKind where Payload == (old: MemberID, new: MemberID) {
  /// A new instance with the same name replaced a member.
  public static var replaced: EventKind {
    EventKind { if case .replaced(let old, by: let new) = $0 { (old, new) } else { nil } }
  }
}

extension EventKind where Payload == (rival: MemberID, address: Endpoint) {
  /// Another live process uses this node's name.
  public static var nameConflict: EventKind {
    EventKind {
      if case .nameConflict(_, let competitor, let address) = $0 {
        (competitor, address)
      } else {
        nil
      }
    }
  }
}
