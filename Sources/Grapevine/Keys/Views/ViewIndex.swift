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

  /// Sets or deletes one entry of a member; an entry that fails to decode removes its item.
  package mutating func apply(_ entry: Entry, of member: MemberID, decode: Decode) {
    let (name, key) = (NameKey(name: member.name), NameKey(name: entry.key))
    guard !entry.isDeleted else {
      if members[name]?.versions.removeValue(forKey: key) != nil { setItem(nil, key, name) }
      return
    }
    members[name, default: IndexedMember(id: member)].versions[key] = entry.version
    let value = Result { try decode(entry, member) }
    guard case .success(let value) = value else { return setItem(nil, key, name) }
    setItem((member, value), key, name)
  }

  /// Replaces all entries of a member, skipping entries whose version is unchanged.
  mutating func replaceEntries(of member: MemberID, with entries: [Entry], decode: Decode) {
    let name = NameKey(name: member.name)
    if members[name]?.id != member { remove(member.name) }
    var stale = members[name]?.versions ?? [:]
    for entry in entries where stale.removeValue(forKey: NameKey(name: entry.key)) != entry.version
    {
      apply(entry, of: member, decode: decode)
    }
    for key in stale.keys {
      members[name]?.versions[key] = nil
      setItem(nil, key, name)
    }
  }

  mutating func remove(_ member: String) {
    let name = NameKey(name: member)
    guard let indexed = members.removeValue(forKey: name) else { return }
    for key in indexed.versions.keys { setItem(nil, key, name) }
  }

  private mutating func setItem(
    _ content: (member: MemberID, value: Value)?,
    _ key: NameKey,
    _ member: NameKey
  ) {
    let key = String(decoding: key.name.utf8.dropFirst(prefixSize), as: UTF8.self)
    let item = content.map { LiveView<Value>.Item(key: key, member: $0.member, value: $0.value) }
    root = ItemTree.replacing(ItemPosition(key: key, member: member.name), with: item, in: root)
  }
}
