public import GrapevineCore

/// Defines the immutable snapshots that a view returns, and their items.
extension LiveView {
  /// One member's value for one key.
  public struct Item: Sendable {
    /// The key's name; in a view of a prefix, the part after the prefix.
    public let key: String
    /// The member that has the value.
    public let member: MemberID
    /// That member's zone; nil if it has none.
    public let zone: String?
    /// The decoded value.
    public let value: Value
  }

  /// The items of a view at one moment, sorted by key and then by the member's name.
  ///
  /// A snapshot never changes, and is cheap to keep. Reading an item by its index takes O(log n).
  public struct Snapshot: RandomAccessCollection, Sendable, TreeSnapshot {
    @usableFromInline let root: ItemTree?

    /// Creates an empty snapshot, as a baseline for comparing with a view's first snapshot.
    public init() { root = nil }

    init(root: ItemTree?) { self.root = root }

    /// The index of the first item, always zero.
    @inlinable public var startIndex: Int { 0 }
    /// The number of items.
    @inlinable public var endIndex: Int { root?.count ?? 0 }

    /// The item at an index.
    @inlinable public subscript(index: Int) -> Item {
      guard let root, indices.contains(index) else {
        preconditionFailure("index \(index) is outside of a snapshot of \(count) items")
      }
      return Item(root.item(at: index))
    }

    /// The items for `key`: one item for each member that has the key.
    ///
    /// - Parameter key: The key, as in ``LiveView/Item/key``.
    /// - Complexity: O(log n + the number of these items).
    public subscript(key: String) -> [Item] {
      root?.items(withKey: key).map(Item.init) ?? []
    }

    /// All values; O(n).
    @inlinable public var values: [Value] { reduce(into: []) { $0.append($1.value) } }

    /// All keys, without duplicates; O(n).
    public var keys: [String] {
      reduce(into: []) { if $0.last?.hasSameBytes(as: $1.key) != true { $0.append($1.key) } }
    }

    /// Returns the items added and removed since an earlier snapshot of the same view.
    ///
    /// If a value has changed, the old item is removed and the new one added.
    ///
    /// - Complexity: O(log n) for each change.
    public func changes(since earlier: Snapshot) -> (added: [Item], removed: [Item]) {
      let (added, removed) = ItemTree.difference(from: earlier.root, to: root)
      return (added.map(Item.init), removed.map(Item.init))
    }

    /// Creates an iterator.
    @inlinable public func makeIterator() -> Iterator { Iterator(root) }

    /// An iterator over the items.
    public struct Iterator: IteratorProtocol {
      @usableFromInline var scanner: ItemTree.Scanner

      @inlinable init(_ root: ItemTree?) { scanner = ItemTree.Scanner(root) }

      /// The next item.
      @inlinable public mutating func next() -> Item? { scanner.next().map(Item.init) }
    }
  }
}

extension LiveView.Item {
  /// An item as a tree stores it.
  @usableFromInline
  final class Box: Sendable {
    @usableFromInline let item: LiveView.Item

    init(_ item: LiveView.Item) { self.item = item }
  }

  /// Skips the check of the type, because only a view's own index fills its tree.
  @inlinable
  init(_ stored: ItemTree.Item) { self = unsafeDowncast(stored, to: Box.self).item }
}

extension LiveView.Item: Equatable where Value: Equatable {}

extension LiveView.Item: CustomStringConvertible {
  /// The item as in `load=0.5 at web-1`.
  public var description: String { "\(key)=\(value) at \(member.name)".printable }
}

extension LiveView.Snapshot: CustomStringConvertible {
  /// The items, as in `[load=0.5 at web-1]`.
  public var description: String { "\(Array(self))" }
}
