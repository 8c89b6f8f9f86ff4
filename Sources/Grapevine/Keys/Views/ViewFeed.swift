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
    /// The keys by a byte of their hash; one set would rehash them all under the engine's lock.
    case keys([UInt8: Set<NameKey>])
    case everything
  }

  private struct State {
    /// The changes by member name; nil if all members must be reloaded.
    var changes: [NameKey: Change]?
    var changeCount: Int = 0
    var viewSize: Int = 0
    /// Many changes that are obsolete; freeing them must wait until the engine is unlocked.
    var discarded: [Change] = []
    var unread: [MemberID: [NameKey: Entry]] = [:]
  }

  /// The number of changes that are tracked beyond the view's size.
  ///
  /// After more changes than that, it costs no more to reload the view.
  static var spareLimit: Int { 4_096 }
  private static var discardThreshold: Int { 256 }

  let selection: Selection
  /// Whether the reader must also get the values of an instance that ends before they are read.
  let outlivesMembers: Bool
  let readers = Waiters()
  private let state: Locked<State> = Locked(State())

  init(_ selection: Selection, outlivesMembers: Bool = false) {
    (self.selection, self.outlivesMembers) = (selection, outlivesMembers)
  }

  var hasChanges: Bool { state.withLock { $0.changes?.isEmpty != true } }

  /// Records the number of items in the view.
  func recordSize(_ size: Int) { state.withLock { $0.viewSize = size } }

  /// Records a change to `key`, or to the whole member if `key` is nil.
  ///
  /// Returns whether the readers must be woken.
  func record(_ key: String?, of member: String) -> Bool {
    state.withLock { state in
      if key == nil, state.changeCount > Self.discardThreshold,
        case .keys(let sets)? = state.changes?[NameKey(name: member)]
      {
        state.discarded.append(.keys(sets))
      }
      guard state.changes?[NameKey(name: member), default: .keys([:])].add(key) == true else {
        return false
      }
      state.changeCount += 1
      if state.changeCount > state.viewSize + Self.spareLimit {
        let all = state.changes.take() ?? [:]
        state.discarded += all.values
      }
      return state.changeCount == 1 || !state.discarded.isEmpty
    }
  }

  /// Keeps a key's new entry until the next read; nil stands for a delete.
  func keep(_ entry: Entry?, under key: String, of member: MemberID) {
    state.withLock { $0.unread[member, default: [:]][NameKey(name: key)] = entry }
  }

  /// Removes and returns the kept entries; call this under the engine's lock.
  func drainUnread() -> [MemberID: [NameKey: Entry]] {
    state.withLock { exchange(&$0.unread, with: [:]) }
  }

  /// Wakes the readers, and frees obsolete changes; call this outside the engine's lock.
  func wake() {
    readers.wake()
    withExtendedLifetime(state.withLock { exchange(&$0.discarded, with: []) }) {}
  }

  /// Removes and returns the changes; nil means that all members must be reloaded.
  ///
  /// Call this under the engine's lock.
  func drainChanges() -> [NameKey: Change]? {
    state.withLock { state in
      state.changeCount = 0
      return exchange(&state.changes, with: [:])
    }
  }
}

extension ViewFeed.Change {
  /// Returns whether the change is new.
  fileprivate mutating func add(_ key: String?) -> Bool {
    // Move the sets out of `self` first, to avoid a copy-on-write.
    guard case .keys(var sets) = exchange(&self, with: .everything) else { return false }
    guard let key else { return true }
    defer { self = .keys(sets) }
    let name = NameKey(name: key)
    return sets[UInt8(truncatingIfNeeded: name.hashValue), default: []].insert(name).inserted
  }
}
