package import GrapevineCore

/// Caches a view's decoded items by member and version, so that only changed entries are decoded.
package struct ViewIndex<Value: Sendable>: Sendable {
  package typealias Decode = (_ entry: Entry, _ member: MemberID) throws -> Value

  private struct IndexedMember {
    var id: MemberID
    /// The version of each of the member's entries, including entries that failed to decode.
    var versions: [NameKey: Version] = [:]
  }

  /// The number of prefix bytes to strip from each item's key.
  private let prefixSize: Int
  private var root: ItemTree?
  private var members: [NameKey: IndexedMember] = [:]

  package init(prefixSize: Int) { self.prefixSize = prefixSize }

  package var snapshot: LiveView<Value>.Snapshot { .init(root: root) }
  var memberNames: [String] { members.keys.map(\.name) }

  /// Sets or deletes distinct entries of a member; an entry that fails to decode removes its item.
  package mutating func apply(
    _ entries: [Entry],
    of member: MemberID,
    in zone: String? = nil,
    decode: Decode
  ) {
    let name = NameKey(name: member.name)
    var indexed = members.removeValue(forKey: name) ?? IndexedMember(id: member)
    indexed.versions.reserveCapacity(entries.count)
    let changes = entries.map { entry in
      let position = position(of: entry.key, member.name)
      indexed.versions[NameKey(name: entry.key)] = entry.isDeleted ? nil : entry.version
      guard !entry.isDeleted else { return ItemTree.Change(nil, at: position) }
      do {
        let value = try decode(entry, member)
        let item = LiveView<Value>.Item(key: position.key, member: member, zone: zone, value: value)
        return ItemTree.Change(LiveView<Value>.Item.Box(item), at: position)
      } catch {
        return ItemTree.Change(nil, at: position)
      }
    }
    if indexed.versions.capacity > 8 * indexed.versions.count + 64 {
      indexed.versions = Dictionary(uniqueKeysWithValues: indexed.versions.map { ($0, $1) })
    }
    if !indexed.versions.isEmpty { members[name] = indexed }
    root = ItemTree.applying(changes, to: root)
  }

  /// Replaces all entries of a member, skipping entries whose version is unchanged.
  mutating func replaceEntries(
    of member: MemberID,
    in zone: String?,
    with entries: [Entry],
    decode: Decode
  ) {
    guard var stale = members[NameKey(name: member.name)], stale.id == member else {
      remove(member.name)
      return apply(entries, of: member, in: zone, decode: decode)
    }
    let new = entries.filter {
      stale.versions.removeValue(forKey: NameKey(name: $0.key)) != $0.version
    }
    let gone = stale.versions.keys.map {
      Entry(key: $0.name, value: [], version: 0, isDeleted: true)
    }
    apply(new + gone, of: member, in: zone, decode: decode)
  }

  mutating func remove(_ member: String) {
    guard let indexed = members.removeValue(forKey: NameKey(name: member)) else { return }
    let changes = indexed.versions.keys.map {
      ItemTree.Change(nil, at: position(of: $0.name, member))
    }
    root = ItemTree.applying(changes, to: root)
  }

  private func position(of key: String, _ member: String) -> ItemPosition {
    var key = key
    return key.withUTF8 {
      ItemPosition(key: String(decoding: $0[prefixSize...], as: UTF8.self), member: member)
    }
  }
}
