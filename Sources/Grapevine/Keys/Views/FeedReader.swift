import GrapevineCore
import GrapevineTransport

/// Fetches the members and entries that a ``ViewFeed`` has marked as changed.
final class FeedReader: Sendable {
  enum Update {
    case unknown(name: String)
    /// The unread entries of an instance that has been replaced, or has expired.
    case ended(String, last: [Entry])
    /// Some of a member's entries, or all that match the feed if `isWhole`.
    case entries([Entry], of: Member, isWhole: Bool)
  }

  let feed: ViewFeed
  private let runtime: NodeRuntime
  private let hub: NodeHub
  private let name: String

  /// The most members that a reader looks up under the engine's lock.
  private static var lockedReadLimit: Int { 64 }

  init(_ selection: ViewFeed.Selection, outlivesMembers: Bool = false, node: Node) {
    (runtime, hub, name) = (node.runtime, node.hub, node.name)
    feed = ViewFeed(selection, outlivesMembers: outlivesMembers)
    hub.views.add(feed)
  }

  deinit {
    hub.views.remove(feed)
  }

  var hasEnded: Bool { hub.endReason(name) != nil }

  /// Returns the changes since the last call; `known` are the members that the caller has read.
  func read(known: @autoclosure () -> [String]) -> [Update] {
    var updates: [Update] = []
    hub.views.follow(with: feed) {
      updates = lookUpChanges(known: known).map { $0() }
      return updates.compactMap {
        guard case .entries(let entries, let member, isWhole: true) = $0 else { return nil }
        return entries.isEmpty ? nil : member.name
      }
    }
    return updates
  }

  /// Finds a few changed members under the engine's lock, and many in a copy of the engine.
  ///
  /// The returned closures find their entries, and must run after unlocking.
  private func lookUpChanges(known: () -> [String]) -> [() -> Update] {
    var changes: [NameKey: ViewFeed.Change]?
    func lookUpAll(in engine: borrowing Engine, now: Instant) -> [() -> Update] {
      if changes == nil {
        let names = known() + engine.memberNames
        changes = Dictionary(names.map { (NameKey(name: $0), .everything) }) { first, _ in first }
      }
      var updates: [() -> Update] = []
      for (name, change) in changes ?? [:] {
        updates.append(lookUp(change, of: name.name, in: engine, now: now))
      }
      return updates
    }
    var copied: (engine: Engine, now: Instant)?
    var (unread, ended): ([MemberID: [NameKey: Entry]], [MemberID]) = ([:], [])
    let updates: [() -> Update] = runtime.inspectEngine { engine, now in
      (changes, unread) = (feed.drainChanges(), feed.drainUnread())
      for id in unread.keys where engine.entrySnapshot(of: id) == nil { ended.append(id) }
      guard changes?.count ?? engine.memberCount > Self.lockedReadLimit else {
        return lookUpAll(in: engine, now: now)
      }
      copied = (copy engine, now)
      return []
    }
    // These come first, because the next instance has the same name.
    let last: [() -> Update] = ended.map { id in
      { .ended(id.name, last: unread[id]?.map(\.value) ?? []) }
    }
    return last + (copied.map { lookUpAll(in: $0.engine, now: $0.now) } ?? updates)
  }

  private func lookUp(
    _ change: ViewFeed.Change,
    of name: String,
    in engine: borrowing Engine,
    now: Instant
  ) -> () -> Update {
    guard let member = engine.member(named: name, now: now),
      let snapshot = engine.entrySnapshot(of: member.id)
    else {
      return { [hub] in
        hub.views.removeIndex(of: name)
        return .unknown(name: name)
      }
    }
    switch (change, feed.selection) {
    case (.keys(let sets), _):
      return {
        .entries(sets.values.joined().map { snapshot.entry($0.name) }, of: member, isWhole: false)
      }
    case (.everything, .key(let key)):
      let entry = engine.entry(key, of: name)
      return { .entries(entry.map { [$0] } ?? [], of: member, isWhole: true) }
    case (.everything, .prefix(let prefix)):
      let index = hub.views.index(of: snapshot)
      return {
        let entries = index.withLock { $0.entries(withPrefix: prefix, in: snapshot) }
        return .entries(entries, of: member, isWhole: true)
      }
    }
  }
}
