import GrapevineCore

/// The events that lead from one snapshot of the members to a later one.
///
/// It computes them for one member at a time.
struct Difference: IteratorProtocol, Sendable {
  private var events: ArraySlice<Event>
  private var changes: ArraySlice<(old: Member?, new: Member?)>

  /// Creates the difference, which follows the events `first`.
  init(after first: [Event] = [], from old: [Member], to new: [Member]) {
    let (old, new) = (old.filter { !$0.isSelf }, new.filter { !$0.isSelf })
    let byName = Dictionary(uniqueKeysWithValues: old.map { (NameKey(name: $0.name), $0) })
    let names = Set(new.map { NameKey(name: $0.name) })
    events = first[...]
    changes = old.filter { !names.contains(NameKey(name: $0.name)) }.map { ($0, nil) }[...]
    changes += new.map { (byName[NameKey(name: $0.name)], $0) }
  }

  mutating func next() -> Event? {
    while events.isEmpty, let (old, new) = changes.popFirst() {
      events = Self.events(from: old, to: new)[...]
    }
    return events.popFirst()
  }

  private static func events(from old: Member?, to new: Member?) -> [Event] {
    guard let new else {
      // The snapshot doesn't say whether an expired member has left.
      return old.map { ($0.isLive ? [.down($0.id)] : []) + [.expired($0.id)] } ?? []
    }
    let (id, known) = (new.id, old?.id == new.id ? old : nil)
    var events: [Event] = []
    if known == nil { events.append(old.map { .replaced($0.id, by: id) } ?? .joined(id)) }
    if known?.isLive == false, new.isLive { events.append(.up(id)) }
    if known?.version != new.version { events += keyEvents(from: known, to: new) }
    if new.isLeaving, known?.isLeaving != true { events.append(.leaving(id)) }
    if new.isDown, known?.isDown != true { events.append(.down(id)) }
    if new.hasLeft, known?.hasLeft != true { events.append(.left(id)) }
    return events
  }

  private static func keyEvents(from old: Member?, to new: Member) -> [Event] {
    let oldEntries = old?.entries ?? []
    var unseen = Dictionary(uniqueKeysWithValues: oldEntries.map { (NameKey(name: $0.key), $0) })
    let changes = new.allEntries.compactMap { entry -> Event? in
      let known = unseen.removeValue(forKey: NameKey(name: entry.key))
      guard entry.isDeleted else { return known == entry ? nil : .keySet(new.id, entry) }
      return known.map { .keyDeleted(new.id, key: $0.key, version: entry.version) }
    }
    let compacted = oldEntries.filter { unseen[NameKey(name: $0.key)] != nil }
    return changes + compacted.map { .keyDeleted(new.id, key: $0.key, version: new.version) }
  }
}
