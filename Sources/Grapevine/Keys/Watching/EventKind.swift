/// One kind of event, for a watcher that needs no others.
package struct EventKind<Payload: Sendable>: Sendable {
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
  package static var joined: EventKind {
    EventKind { if case .joined(let id) = $0 { id } else { nil } }
  }

  package static var down: EventKind {
    EventKind { if case .down(let id) = $0 { id } else { nil } }
  }

  /// Another live process uses this node's name; the payload is that process.
  package static var nameConflict: EventKind {
    EventKind { if case .nameConflict(_, let rival, _) = $0 { rival } else { nil } }
  }
}

extension EventKind where Payload == (member: MemberID, entry: Entry) {
  package static var keySet: EventKind {
    EventKind(isAboutKeys: true) {
      if case .keySet(let id, let entry) = $0 { (id, entry) } else { nil }
    }
  }
}
