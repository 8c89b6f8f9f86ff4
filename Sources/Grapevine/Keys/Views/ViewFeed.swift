import GrapevineCore
import GrapevineTransport

/// Tracks which members and keys have changed since a view was last read.
///
/// Changes are recorded under the engine's lock, without their values. The view's next reader
/// fetches and decodes the values, so a view that nobody reads costs little, and no queue can
/// overflow.
final class ViewFeed: Sendable {
  /// The key or key prefix that the view was created for.
  enum Selection {
    case key(String)
    case prefix(String)
  }

  /// The keys of one member that must be reloaded.
  enum Change {
    case keys(Set<NameKey>)
    case everything
  }

  /// The maximum number of changed keys tracked per member; beyond it, all its keys are reloaded.
  static var keyLimit: Int { 1_024 }
  /// The maximum number of changed members tracked; beyond it, all members are reloaded.
  static var memberLimit: Int { 4_096 }

  let selection: Selection
  let readers = Waiters()
  /// The changes by member name; nil if all members must be reloaded.
  private let changes = Locked<[NameKey: Change]?>(nil)

  init(_ selection: Selection) { self.selection = selection }

  var hasChanges: Bool { changes.withLock { $0?.isEmpty != true } }

  /// Records a change to `key`, or to the whole member if `key` is nil.
  ///
  /// Returns whether the readers must be woken.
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

  /// Removes and returns the changes; nil means that all members must be reloaded.
  ///
  /// Call this under the engine's lock.
  func drainChanges() -> [NameKey: Change]? { changes.withLock { exchange(&$0, with: [:]) } }
}

extension ViewFeed.Change {
  fileprivate mutating func add(_ key: String?) {
    // Move the set out of `self` first, to avoid a copy-on-write.
    guard case .keys(var keys) = exchange(&self, with: .everything), let key,
      keys.count < ViewFeed.keyLimit
    else { return }
    keys.insert(NameKey(name: key))
    self = .keys(keys)
  }
}
