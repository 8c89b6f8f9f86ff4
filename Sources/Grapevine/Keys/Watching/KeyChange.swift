public import GrapevineCore

/// A change to a member's key: a new value, or its deletion.
public struct KeyChange: Sendable, Hashable {
  /// The member that has the key.
  public let member: MemberID
  /// The full key, with the prefix.
  public let key: String
  /// The new value; nil if the key was deleted.
  public let value: [UInt8]?
  /// The version of the member's state after this change.
  public let version: Version

  /// The new value, read as UTF-8; nil if the key was deleted.
  public var text: String? { value.map { String(decoding: $0, as: UTF8.self) } }
}

extension EventKind where Payload == KeyChange {
  /// A key that begins with `prefix` was set or deleted, on any member.
  ///
  /// When a member leaves, goes down or is replaced, its keys produce no deletion events. To notice
  /// those cases, watch ``EventKind/left``, ``EventKind/down``, ``EventKind/replaced`` and
  /// ``EventKind/expired`` too.
  ///
  /// - Parameter prefix: The prefix, compared byte by byte; an empty one matches all keys.
  /// - Returns: A kind for ``Node/watch(_:_:onMissed:)``.
  public static func keys(withPrefix prefix: String) -> EventKind {
    EventKind(isAboutKeys: true) { event in
      let change: KeyChange
      switch event {
      case .keySet(let id, let entry):
        change = KeyChange(
          member: id,
          key: entry.key,
          value: entry.value,
          version: entry.version
        )
      case .keyDeleted(let id, let key, let version):
        change = KeyChange(member: id, key: key, value: nil, version: version)
      case .joined, .leaving, .left, .down, .up, .expired, .replaced, .nameConflict: return nil
      }
      return change.key.utf8.starts(with: prefix.utf8) ? change : nil
    }
  }
}
