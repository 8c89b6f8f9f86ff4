import GrapevineCore
import GrapevineTransport

/// Keeps a view's index up to date with the engine, each time that it is read.
final class ViewSource<Value: Sendable>: Sendable {
  /// What the engine holds of a member that has changed.
  private enum Update {
    case unavailable(name: String)
    case keys(MemberID, [Entry])
    /// Its entries are read after the engine is unlocked.
    case whole(Member, prefix: String)
    /// The view's only key, or none.
    case only(MemberID, Entry?)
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
      // Another reader may have taken the changes already.
      feed.hasChanges || !index.withLock { $0.snapshot.isSame(as: snapshot) } || hasEnded
    }
  }

  private func catchUp(_ index: inout ViewIndex<Value>) {
    let updates = runtime.inspectEngine { engine, now in
      var changes = feed.takeChanges()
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
      case .whole(let member, let prefix):
        let entries = member.entries.filter { $0.key.utf8.starts(with: prefix.utf8) }
        index.replaceEntries(of: member.id, with: entries, decode: decode)
      case .only(let id, let entry):
        index.replaceEntries(of: id, with: entry.map { [$0] } ?? [], decode: decode)
      }
    }
  }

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
    case (.everything, .key(let key)): return .only(member.id, engine.entry(key, of: name))
    case (.everything, .prefix(let prefix)): return .whole(member, prefix: prefix)
    }
  }
}
