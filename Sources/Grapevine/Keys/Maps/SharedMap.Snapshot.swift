import GrapevineCore

/// Defines the immutable states that a shared map returns.
extension SharedMap {
  /// The entries of a map at one moment, sorted by key.
  ///
  /// It never changes, and is cheap to keep. Reading an entry takes O(log n).
  public struct Snapshot: RandomAccessCollection, Sendable, TreeSnapshot {
    /// One entry.
    public typealias Element = (key: String, value: Value)

    private final class Box: Sendable {
      let entry: Element

      init(_ entry: Element) { self.entry = entry }
    }

    private(set) var root: ItemTree?

    /// Creates an empty state, as a baseline for comparing with a map's first one.
    public init() {}

    /// The index of the first entry, always zero.
    public var startIndex: Int { 0 }
    /// The number of entries.
    public var endIndex: Int { root?.count ?? 0 }

    /// The entry at an index.
    public subscript(index: Int) -> Element {
      guard let root, indices.contains(index) else {
        preconditionFailure("index \(index) is outside of a map of \(count) entries")
      }
      return Self.entry(root.item(at: index))
    }

    /// The value of `key`; nil if the map has none.
    public subscript(key: String) -> Value? {
      root?.items(withKey: key).first.map { Self.entry($0).value }
    }

    /// All keys.
    public var keys: [String] { map(\.key) }
    /// All values.
    public var values: [Value] { map(\.value) }

    /// Returns the entries that were set and the keys that were deleted since an earlier state.
    ///
    /// - Complexity: O(log n) for each change.
    public func changes(since earlier: Snapshot) -> (set: [Element], deleted: [String]) {
      let (added, removed) = ItemTree.difference(from: earlier.root, to: root)
      let deleted = removed.map { Self.entry($0).key }.filter { self[$0] == nil }
      return (added.map(Self.entry), deleted)
    }

    /// Sets or deletes distinct keys.
    mutating func apply(_ changes: [(key: String, value: Value?)]) {
      let changes = changes.filter { $1 != nil || self[$0] != nil }.map { key, value in
        ItemTree.Change(value.map { Box((key, $0)) }, at: ItemPosition(key: key, member: ""))
      }
      root = ItemTree.applying(changes, to: root)
    }

    private static func entry(_ item: ItemTree.Item) -> Element {
      unsafeDowncast(item, to: Box.self).entry
    }
  }
}

extension SharedMap.Snapshot: CustomStringConvertible {
  /// The entries, as in `[beta=true, limit=5]`.
  public var description: String {
    "[\(map { "\($0.key)=\($0.value)" }.joined(separator: ", "))]".printable
  }
}
