import GrapevineCore
import GrapevineTransport

/// Routes key and membership events to the affected views, and wakes their readers.
///
/// `collect` runs under the engine's lock; `deliver` follows after unlocking.
final class ViewRouter: Sendable {
  private struct State {
    var table: FeedTable = FeedTable()
    /// The views in which each member has had a key; its status can't affect any other view.
    var followers: [NameKey: ObjectList<ViewFeed>] = [:]
    /// The views that are still finding out which members they must follow.
    var loading: ObjectList<ViewFeed> = ObjectList()
    var indexes: [NameKey: Locked<PrefixIndex>] = [:]
    /// The members whose indexes are large, with the most keys that each has had.
    var largeIndexes: [MemberID: Int] = [:]
    var feedsToWake: [ViewFeed] = []

    mutating func record(_ key: String?, of member: String, in feeds: [ViewFeed]) {
      for feed in feeds {
        followers[NameKey(name: member), default: ObjectList()].insert(feed)
        if feed.record(key, of: member) { feedsToWake.append(feed) }
      }
    }

    mutating func record(_ key: String, of member: String) {
      if !table.isEmpty { record(key, of: member, in: table.feeds(of: key)) }
    }

    mutating func record(_ entry: Entry?, under key: String, of member: MemberID) {
      guard !table.isEmpty else { return }
      let feeds = table.feeds(of: key)
      for feed in feeds where feed.outlivesMembers { feed.keep(entry, under: key, of: member) }
      record(key, of: member.name, in: feeds)
    }
  }

  private let state: Locked<State> = Locked(State())
}

// MARK: Calls from views

extension ViewRouter {
  func add(_ feed: ViewFeed) { state.withLock { $0.table.add(feed) } }

  func remove(_ feed: ViewFeed) {
    state.withLock { state in
      state.table.remove(feed)
      var index = state.followers.startIndex
      while index < state.followers.endIndex {
        state.followers.values[index].remove(feed)
        state.followers.formIndex(after: &index)
      }
      if state.table.isEmpty { state = State() }
    }
  }

  /// Has a view follow all members while `load` runs, and then those that it returns.
  func follow(with feed: ViewFeed, membersOf load: () -> [String]) {
    state.withLock { $0.loading.append(feed) }
    let members = load()
    state.withLock { state in
      state.loading.remove(feed)
      for name in members {
        state.followers[NameKey(name: name), default: ObjectList()].insert(feed)
      }
    }
  }

  /// Drops an index that a reader may have created after its member had expired.
  func removeIndex(of member: String) {
    _ = state.withLock { $0.indexes.removeValue(forKey: NameKey(name: member)) }
  }

  /// Returns the index of a member's keys, which all views share.
  func index(of snapshot: EntrySnapshot) -> Locked<PrefixIndex> {
    state.withLock { [member = snapshot.member.name] state in
      if snapshot.count > state.largeIndexes[snapshot.member] ?? ViewFeed.spareLimit {
        state.largeIndexes[snapshot.member] = snapshot.count
      }
      let index =
        state.indexes[NameKey(name: member)]
        ?? Locked(PrefixIndex(expectsMany: state.table.prefixCount > 4 * PrefixIndex.scanLimit))
      state.indexes[NameKey(name: member)] = index
      return index
    }
  }
}

// MARK: Calls from the hub

extension ViewRouter {
  var isEmpty: Bool { state.withLock { $0.table.isEmpty } }

  func collect(_ event: Event) {
    switch event {
    case .keySet(let id, let entry): state.withLock { $0.record(entry, under: entry.key, of: id) }
    case .keyDeleted(let id, let key, _): state.withLock { $0.record(nil, under: key, of: id) }
    case .joined, .leaving, .left, .down, .up, .replaced: collectStatus(of: event.member.name)
    case .expired(let id):
      collectStatus(of: id.name)
      let name = NameKey(name: id.name)
      state.withLock { state in
        state.followers[name] = nil
        if state.largeIndexes[id] == nil { state.indexes[name] = nil }
      }
    case .nameConflict: break
    }
  }

  /// Records a change in a member's status.
  func collectStatus(of member: String) {
    state.withLock { state in
      let feeds = Array(state.loading) + (state.followers[NameKey(name: member)] ?? ObjectList())
      state.record(nil, of: member, in: feeds)
    }
  }

  /// Records this node's changes after `version`; returns whether there is something to deliver.
  func collectOwnChanges(after version: Version, in engine: borrowing Engine) -> Bool {
    guard !isEmpty else { return false }
    let name = engine.localID.name
    if let keys = engine.ownKeys(changedAfter: version) {
      state.withLock { for key in keys { $0.record(key, of: name) } }
    } else {
      state.withLock { $0.record(nil, of: name, in: $0.table.all) }
    }
    return true
  }

  /// Removes the large indexes whose keys are mostly gone; free them after unlocking the engine.
  func removeOutdatedIndexes(in engine: inout Engine) -> [Locked<PrefixIndex>] {
    state.withLock { state in
      state.largeIndexes.compactMap { member, count in
        guard engine.entrySnapshot(of: member)?.count ?? 0 < count / 2 else { return nil }
        state.largeIndexes[member] = nil
        return state.indexes.removeValue(forKey: NameKey(name: member.name))
      }
    }
  }

  func deliver() {
    for feed in state.withLock({ exchange(&$0.feedsToWake, with: []) }) { feed.wake() }
  }

  /// Wakes all readers after the node has stopped.
  func end() {
    for feed in state.withLock({ $0.table.all }) { feed.readers.wake() }
  }
}
