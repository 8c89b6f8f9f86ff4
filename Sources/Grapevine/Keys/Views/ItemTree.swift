import GrapevineCore

/// An immutable B-tree that stores a view's items, sorted by key and member.
///
/// Changes copy only their paths, so snapshots share structure and are cheap to keep. Empty
/// subtrees are dropped, but subtrees are never merged. The height still stays logarithmic in the
/// number of insertions.
///
/// Items are type-erased, because unspecialized generic code is several times slower.
@usableFromInline
struct ItemTree: Sendable {
  @usableFromInline typealias Item = any AnyObject & Sendable

  fileprivate final class Content: Sendable {
    let children: [ItemTree]
    /// The item of a leaf.
    let item: Item?

    init(children: [ItemTree] = [], item: Item? = nil) {
      (self.children, self.item) = (children, item)
    }
  }

  private static var childLimit: Int { 16 }

  /// The position of the subtree's first item.
  private let position: ItemPosition
  @usableFromInline let count: Int
  private let content: Content

  private init?(leaf change: Change) {
    guard let content = change.content else { return nil }
    (position, count, self.content) = (change.position, 1, content)
  }

  private init(_ children: [ItemTree]) {
    position = children[0].position
    count = children.reduce(0) { $0 + $1.count }
    content = Content(children: children)
  }

  /// Equal for two trees only if one is an unchanged copy of the other.
  var identity: ObjectIdentifier { ObjectIdentifier(content) }

  private var children: [ItemTree] { content.children }
  private var item: Item? { content.item }
  private var isLeaf: Bool { children.isEmpty }

  /// Returns the index of the last child whose position satisfies `predicate`, or 0 if none does.
  @inline(__always)
  private func lastChild(where predicate: (ItemPosition) -> Bool) -> Int {
    let children = children
    var (lower, upper) = (0, children.count)
    while upper - lower > 1 {
      let middle = (lower + upper) / 2
      if predicate(children[middle].position) { lower = middle } else { upper = middle }
    }
    return lower
  }
}

// MARK: Changes

extension ItemTree {
  /// A new item for a position, or the removal of its item.
  struct Change {
    let position: ItemPosition
    fileprivate let content: Content?

    init(_ item: Item?, at position: ItemPosition) {
      (self.position, content) = (position, item.map { Content(item: $0) })
    }
  }

  /// Returns a copy of `tree` with changes at distinct positions, or nil if that is empty.
  static func applying(_ changes: [Change], to tree: ItemTree?) -> ItemTree? {
    guard !changes.isEmpty else { return tree }
    let changes = changes.sorted { $0.position < $1.position }
    var parts = tree?.applying(changes[...]) ?? changes.compactMap(ItemTree.init(leaf:))
    while parts.count > 1 { parts = parents(of: parts) }
    var root = parts.first
    while let children = root?.children, children.count == 1 { root = children[0] }
    return root
  }

  /// Returns the subtrees of the same height that replace this one after sorted changes.
  private func applying(_ changes: ArraySlice<Change>) -> [ItemTree] {
    guard !isLeaf else {
      let before = changes.prefix { $0.position < position }
      let rest = changes[before.endIndex...]
      var leaves = before.compactMap(ItemTree.init(leaf:))
      if rest.first.map({ position < $0.position }) ?? true { leaves.append(self) }
      leaves += rest.lazy.compactMap(ItemTree.init(leaf:))
      return leaves
    }
    var (children, rest) = (children, changes)
    // Go backwards, so that the earlier children keep their indices.
    while let last = rest.last {
      let index = lastChild { !(last.position < $0) }
      let earlier = index == 0 ? nil : rest.lastIndex { $0.position < children[index].position }
      let start = earlier.map { $0 + 1 } ?? rest.startIndex
      children.replaceSubrange(index...index, with: children[index].applying(rest[start...]))
      rest = rest[..<start]
    }
    return Self.parents(of: children)
  }

  /// Divides subtrees evenly among as few parents as possible.
  private static func parents(of children: [ItemTree]) -> [ItemTree] {
    let (total, count) = (children.count, (children.count + childLimit - 1) / childLimit)
    return (0..<count).map {
      ItemTree(Array(children[$0 * total / count..<($0 + 1) * total / count]))
    }
  }
}

// MARK: Reading

extension ItemTree {
  @usableFromInline
  func item(at offset: Int) -> Item {
    let (leaves, index) = findLeaf(at: offset)
    guard let item = leaves[index].item else { preconditionFailure("a leaf has no item") }
    return item
  }

  /// An in-order iterator that descends once for each run of leaves.
  @usableFromInline
  struct Scanner {
    private let root: ItemTree?
    private var leaves: [ItemTree] = []
    private var index: Int = 0
    private var offset: Int = 0

    @usableFromInline
    init(_ root: ItemTree?) { self.root = root }

    @usableFromInline
    mutating func next() -> Item? {
      if index == leaves.count {
        guard let root, offset < root.count else { return nil }
        (leaves, index) = root.findLeaf(at: offset)
        offset += leaves.count
      }
      index += 1
      return leaves[index - 1].content.item
    }
  }

  /// Returns the leaf at `offset` as an index among its siblings.
  private func findLeaf(at offset: Int) -> (leaves: [ItemTree], index: Int) {
    guard !isLeaf else { return ([self], 0) }
    var (offset, children) = (offset, children)
    while !children[0].isLeaf {
      var index = 0
      while offset >= children[index].count {
        (offset, index) = (offset - children[index].count, index + 1)
      }
      children = children[index].children
    }
    return (children, offset)
  }

  /// Returns all items with `key`.
  func items(withKey key: String) -> [Item] {
    var items: [Item] = []
    collect(ItemPosition(key: key, member: ""), into: &items)
    return items
  }

  private func collect(_ wanted: borrowing ItemPosition, into items: inout [Item]) {
    guard !isLeaf else {
      if position.compareKey(with: wanted) == 0, let item { items.append(item) }
      return
    }
    let children = children
    var index = lastChild { $0.compareKey(with: wanted) < 0 }
    while index < children.count, children[index].position.compareKey(with: wanted) <= 0 {
      children[index].collect(wanted, into: &items)
      index += 1
    }
  }

  /// A stack of the subtrees still to visit, which lets a comparison skip some.
  private struct Cursor {
    fileprivate var stack: [ItemTree]

    init(_ root: ItemTree?) { stack = root.map { [$0] } ?? [] }

    mutating func next() -> Item? {
      while !stack.isEmpty {
        if let item = step() { return item }
      }
      return nil
    }

    /// Pops the next subtree; returns its item if it is a leaf, and otherwise pushes its children.
    fileprivate mutating func step() -> Item? {
      let tree = stack.removeLast()
      stack += tree.children.reversed()
      return tree.item
    }
  }

  /// Returns the items added and removed between two trees, skipping the subtrees that they share.
  static func difference(from old: ItemTree?, to new: ItemTree?) -> (added: [Item], removed: [Item])
  {
    var (old, new) = (Cursor(old), Cursor(new))
    var (added, removed): ([Item], [Item]) = ([], [])
    while let before = old.stack.last, let after = new.stack.last {
      let (left, right) = (before.position, after.position)
      if before.identity == after.identity {
        old.stack.removeLast()
        new.stack.removeLast()
      } else if left < right || !(right < left) && !before.isSmaller(than: after) {
        if let item = old.step() { removed.append(item) }
      } else if let item = new.step() {
        added.append(item)
      }
    }
    while let item = old.next() { removed.append(item) }
    while let item = new.next() { added.append(item) }
    return (added, removed)
  }

  /// Returns whether this subtree could be a descendant of `other`, which starts at the same
  /// position.
  private func isSmaller(than other: ItemTree) -> Bool {
    count < other.count || count == other.count && height < other.height
  }

  private var height: Int { children.first.map { $0.height + 1 } ?? 0 }
}

/// The sort key of an item in a view: its key, then its member's name.
struct ItemPosition: Sendable {
  let key: String
  let member: String
  /// Settles most comparisons without a look at the strings.
  private let prefix: NamePrefix

  init(key: String, member: String) {
    (self.key, self.member, prefix) = (key, member, NamePrefix(key))
  }

  @inline(__always)
  func compareKey(with other: borrowing ItemPosition) -> Int {
    prefix < other.prefix ? -1 : other.prefix < prefix ? 1 : key.compareBytes(with: other.key)
  }

  static func < (first: ItemPosition, second: ItemPosition) -> Bool {
    let order = first.compareKey(with: second)
    return (order == 0 ? first.member.compareBytes(with: second.member) : order) < 0
  }
}
