import GrapevineCore
import GrapevineTransport

/// Routes key and membership events to the affected views, and wakes their readers.
///
/// `collect` runs under the engine's lock; `deliver` follows after unlocking.
final class ViewRouter: Sendable {
  private struct State {
    var byKey: [NameKey: ObjectList<ViewFeed>] = [:]
    var byPrefix = ObjectList<ViewFeed>()
    var feedsToWake: [ViewFeed] = []

    var all: [ViewFeed] { Array(byPrefix) + byKey.values.joined() }

    mutating func record(_ key: String?, of member: String, in feeds: some Sequence<ViewFeed>) {
      for feed in feeds where feed.record(key, of: member) { feedsToWake.append(feed) }
    }

    mutating func record(_ key: String, of member: String) {
      if !byKey.isEmpty, let feeds = byKey[NameKey(name: key)] {
        record(key, of: member, in: feeds)
      }
      guard !byPrefix.isEmpty else { return }
      let feeds = byPrefix.filter { feed in
        guard case .prefix(let prefix) = feed.selection else { return false }
        return key.utf8.starts(with: prefix.utf8)
      }
      record(key, of: member, in: feeds)
    }
  }

  private let state = Locked(State())

  func add(_ feed: ViewFeed) {
    state.withLock { state in
      guard case .key(let key) = feed.selection else { return state.byPrefix.append(feed) }
      state.byKey[NameKey(name: key), default: ObjectList()].append(feed)
    }
  }

  func remove(_ feed: ViewFeed) {
    state.withLock { state in
      guard case .key(let name) = feed.selection else { return state.byPrefix.remove(feed) }
      let key = NameKey(name: name)
      state.byKey[key]?.remove(feed)
      if state.byKey[key]?.isEmpty == true { state.byKey[key] = nil }
    }
  }

  func collect(_ event: Event) {
    switch event {
    case .keySet(let id, let entry): state.withLock { $0.record(entry.key, of: id.name) }
    case .keyDeleted(let id, let key, _): state.withLock { $0.record(key, of: id.name) }
    case .joined, .leaving, .left, .down, .up, .expired, .replaced:
      collectStatus(of: event.member.name)
    case .nameConflict: break
    }
  }

  /// Records a change in a member's status, which can affect every view.
  func collectStatus(of member: String) {
    state.withLock { $0.record(nil, of: member, in: $0.all) }
  }

  /// Records this node's changes after `version`; returns whether there is something to deliver.
  func collectOwnChanges(after version: Version, in engine: borrowing Engine) -> Bool {
    guard state.withLock({ !$0.byKey.isEmpty || !$0.byPrefix.isEmpty }) else { return false }
    let name = engine.localID.name
    if let keys = engine.ownKeys(changedAfter: version) {
      state.withLock { for key in keys { $0.record(key, of: name) } }
    } else {
      collectStatus(of: name)
    }
    return true
  }

  func deliver() {
    for feed in state.withLock({ exchange(&$0.feedsToWake, with: []) }) { feed.readers.wake() }
  }

  /// Wakes all readers after the node has stopped.
  func end() {
    for feed in state.withLock({ $0.all }) { feed.readers.wake() }
  }
}
