import GrapevineCore
import GrapevineTransport

/// Decides what a typed view (`LiveView`) contains: the matching keys of live members that aren't
/// leaving.
///
/// Each read fetches the changed members and keys from the engine and applies them to the view's
/// index. Values that fail to decode are left out.
final class ViewSource<Value: Sendable>: Sendable {
  /// The engine's current data for a member that has changed.
  private enum Update {
    case unavailable(name: String)
    case keys(MemberID, [Entry])
    /// A member whose entries are filtered by `prefix` after the engine is unlocked.
    case allKeys(Member, prefix: String)
    /// The member's entry in a single-key view; nil if the member doesn't have the key.
    case singleKey(MemberID, Entry?)
  }

  private let feed: ViewFeed
  private let decoder: ReportingDecoder<Value>
  private let index: Locked<ViewIndex<Value>>
  private let runtime: NodeRuntime
  private let hub: NodeHub
  private let name: String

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
      if feed.hasChanges { catchUp(&index) }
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

  private func catchUp(_ index: inout ViewIndex<Value>) {
    let updates = runtime.inspectEngine { engine, now in
      var changes = feed.drainChanges()
      if changes == nil {
        let names = index.memberNames + engine.memberSummaries(now: now).map(\.name)
        changes = Dictionary(names.map { (NameKey(name: $0), .everything) }) { first, _ in first }
      }
      var updates: [Update] = []
      for (name, change) in changes ?? [:] {
        updates.append(read(change, of: name.name, in: engine, now: now))
      }
      return updates
    }
    let decode: ViewIndex<Value>.Decode = {
      try self.decoder.decode($0.value, of: $0.key, from: $1)
    }
    for update in updates {
      switch update {
      case .unavailable(let name): index.remove(name)
      case .keys(let id, let entries):
        for entry in entries { index.apply(entry, of: id, decode: decode) }
      case .allKeys(let member, let prefix):
        let entries = member.entries.filter { $0.key.utf8.starts(with: prefix.utf8) }
        index.replaceEntries(of: member.id, with: entries, decode: decode)
      case .singleKey(let id, let entry):
        index.replaceEntries(of: id, with: entry.map { [$0] } ?? [], decode: decode)
      }
    }
  }

  /// Reads a member's changed entries, or reports it as unavailable if it isn't live or is leaving.
  private func read(
    _ change: ViewFeed.Change,
    of name: String,
    in engine: borrowing Engine,
    now: Instant
  ) -> Update {
    guard let member = engine.member(named: name, now: now), member.isLive, !member.isLeaving else {
      return .unavailable(name: name)
    }
    switch (change, feed.selection) {
    case (.keys(let keys), _):
      var entries: [Entry] = []
      for key in keys {
        let deleted = Entry(key: key.name, value: [], version: 0, isDeleted: true)
        entries.append(engine.entry(key.name, of: name) ?? deleted)
      }
      return .keys(member.id, entries)
    case (.everything, .key(let key)): return .singleKey(member.id, engine.entry(key, of: name))
    case (.everything, .prefix(let prefix)): return .allKeys(member, prefix: prefix)
    }
  }
}
