import GrapevineCore
import GrapevineTransport

/// Decides what a typed view (`LiveView`) contains: the matching keys of live members that aren't
/// leaving.
///
/// Each read fetches the changed members and keys from the engine and applies them to the view's
/// index. Values that fail to decode are left out.
final class ViewSource<Value: Sendable>: Sendable {
  /// A member that has changed; its entries are found after the engine is unlocked.
  private enum Update {
    case unknown(name: String)
    case changedKeys(Member, () -> [Entry])
    /// All of the member's entries in this view.
    case allKeys(Member, () -> [Entry])
  }

  private let feed: ViewFeed
  private let decoder: ReportingDecoder<Value>
  private let index: Locked<ViewIndex<Value>>
  private let runtime: NodeRuntime
  private let hub: NodeHub
  private let name: String

  /// The most members that a reader looks up under the engine's lock.
  private static var lockedReadLimit: Int { 64 }

  init(_ selection: ViewFeed.Selection, codec: Codec<Value>, node: Node) {
    (runtime, hub, name) = (node.runtime, node.hub, node.name)
    feed = ViewFeed(selection)
    decoder = ReportingDecoder(codec, hub: hub)
    let prefixSize = if case .prefix(let prefix) = selection { prefix.utf8.count } else { 0 }
    index = Locked(ViewIndex(prefixSize: prefixSize))
    hub.views.add(feed)
  }

  deinit {
    hub.views.remove(feed)
  }

  var hasEnded: Bool { hub.endReason(name) != nil }

  var current: LiveView<Value>.Snapshot {
    index.withLock { index in
      if feed.hasChanges { hub.views.follow(with: feed) { catchUp(&index) } }
      return index.snapshot
    }
  }

  /// Waits until the view may differ from `snapshot`, or the node has ended.
  func waitForChange(since snapshot: LiveView<Value>.Snapshot) async {
    await feed.readers.wait {
      // Compare snapshots too: another reader may have applied the changes already.
      feed.hasChanges || !index.withLock { $0.snapshot.isSame(as: snapshot) } || hasEnded
    }
  }

  /// Applies the changes, and returns the reloaded members that have matching keys.
  private func catchUp(_ index: inout ViewIndex<Value>) -> [String] {
    let updates = readUpdates(of: index)
    let decode: ViewIndex<Value>.Decode = {
      try self.decoder.decode($0.value, of: $0.key, from: $1)
    }
    var owners: [String] = []
    for update in updates {
      switch update {
      case .unknown(let name):
        index.remove(name)
        hub.views.removeIndex(of: name)
      case .changedKeys(let member, let find):
        guard member.isAvailable else { continue }
        index.apply(find(), of: member.id, in: member.zone, decode: decode)
      case .allKeys(let member, let find):
        let entries = find()
        if !entries.isEmpty { owners.append(member.name) }
        if member.isAvailable {
          index.replaceEntries(of: member.id, in: member.zone, with: entries, decode: decode)
        } else {
          index.remove(member.name)
        }
      }
    }
    feed.recordSize(index.snapshot.count)
    return owners
  }

  /// Reads a few changed members under the engine's lock, and many from a copy of the engine.
  private func readUpdates(of index: ViewIndex<Value>) -> [Update] {
    var changes: [NameKey: ViewFeed.Change]?
    func readAll(in engine: borrowing Engine, now: Instant) -> [Update] {
      if changes == nil {
        let names = index.memberNames + engine.memberNames
        changes = Dictionary(names.map { (NameKey(name: $0), .everything) }) { first, _ in first }
      }
      var updates: [Update] = []
      for (name, change) in changes ?? [:] {
        updates.append(read(change, of: name.name, in: engine, now: now))
      }
      return updates
    }
    var copied: (engine: Engine, now: Instant)?
    let updates: [Update] = runtime.inspectEngine { engine, now in
      changes = feed.drainChanges()
      guard changes?.count ?? engine.memberCount > Self.lockedReadLimit else {
        return readAll(in: engine, now: now)
      }
      copied = (copy engine, now)
      return []
    }
    return copied.map { readAll(in: $0.engine, now: $0.now) } ?? updates
  }

  /// Reads a member's changed entries.
  private func read(
    _ change: ViewFeed.Change,
    of name: String,
    in engine: borrowing Engine,
    now: Instant
  ) -> Update {
    guard let member = engine.member(named: name, now: now),
      let snapshot = engine.entrySnapshot(of: member.id)
    else { return .unknown(name: name) }
    switch (change, feed.selection) {
    case (.keys(let sets), _):
      return .changedKeys(member) {
        sets.values.joined().map { snapshot.entry($0.name) }
      }
    case (.everything, .key(let key)):
      let entry = engine.entry(key, of: name)
      return .allKeys(member) { entry.map { [$0] } ?? [] }
    case (.everything, .prefix(let prefix)):
      let index = hub.views.index(of: snapshot)
      return .allKeys(member) { index.withLock { $0.entries(withPrefix: prefix, in: snapshot) } }
    }
  }
}

extension Member {
  fileprivate var isAvailable: Bool { isLive && !isLeaving }
}
