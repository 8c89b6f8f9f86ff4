import GrapevineCore
import GrapevineTransport

/// The members and keys that have changed since a view last caught up.
///
/// Changes are recorded under the engine's lock, without their values. The view's next reader
/// fetches and decodes them, so a view that nobody reads costs little, and no queue can overflow.
final class ViewFeed: Sendable {
  /// Which keys belong to the view.
  enum Selection {
    case key(String)
    case prefix(String)
  }

  /// What to read anew of one member.
  enum Change {
    case keys(Set<NameKey>)
    case everything
  }

  /// The most changed keys that are kept for one member; with more, all its keys are read anew.
  static var keyLimit: Int { 1_024 }
  /// The most changed members that are kept; with more, all members are read anew.
  static var memberLimit: Int { 4_096 }

  let selection: Selection
  let readers = Waiters()
  private let changes = Locked<[NameKey: Change]?>(nil)

  init(_ selection: Selection) { self.selection = selection }

  var hasChanges: Bool { changes.withLock { $0?.isEmpty != true } }

  /// Records that a key has changed, or the whole member; returns whether readers must be woken.
  func record(_ key: String?, of member: String) -> Bool {
    changes.withLock { changes in
      guard let count = changes?.count else { return false }
      if count >= Self.memberLimit {
        changes = nil
      } else {
        changes?[NameKey(name: member), default: .keys([])].add(key)
      }
      return count == 0
    }
  }

  /// Returns the changes, or nil if all members must be read anew; call it under the engine's lock.
  func takeChanges() -> [NameKey: Change]? { changes.withLock { exchange(&$0, with: [:]) } }
}

extension ViewFeed.Change {
  fileprivate mutating func add(_ key: String?) {
    // Taken out first, so that the set isn't copied.
    guard case .keys(var keys) = exchange(&self, with: .everything), let key,
      keys.count < ViewFeed.keyLimit
    else { return }
    keys.insert(NameKey(name: key))
    self = .keys(keys)
  }
}
