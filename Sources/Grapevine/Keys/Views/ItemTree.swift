import GrapevineCore

/// An immutable B-tree that stores a view's items, sorted by key and member.
///
/// A change copies only one path, so snapshots share structure and are cheap to keep. Empty
/// subtrees are dropped, but subtrees are never merged. The height still stays logarithmic in the
/// number of insertions.
///
/// Items are type-erased, because unspecialized generic code is several times slower.
struct ItemTree: Sendable {
  typealias Item = any Sendable

  private final class Content: Sendable {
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
  let count: Int
  private let content: Content

  private init(leaf item: Item, at position: ItemPosition) {
    (self.position, count, content) = (position, 1, Content(item: item))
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
  /// Returns a copy of `tree` with `item` at `position`; a nil `item` removes the existing item.
  ///
  /// Returns nil if the resulting tree is empty.
  static func replacing(_ position: ItemPosition, with item: Item?, in tree: ItemTree?) -> ItemTree?
  {
    let leaf = item.map { ItemTree(leaf: $0, at: position) }
    guard let parts = tree?.replacing(position, with: leaf) else { return leaf }
    var root = parts.count > 1 ? ItemTree(parts) : parts.first
    while let children = root?.children, children.count == 1 { root = children[0] }
    return root
  }

  /// Returns the subtrees that replace this one: usually one, none if emptied, or two if split.
  private func replacing(_ position: ItemPosition, with leaf: ItemTree?) -> [ItemTree] {
    guard !isLeaf else {
      let new = leaf.map { [$0] } ?? []
      return position < self.position ? new + [self] : self.position < position ? [self] + new : new
    }
    let index = lastChild { !(position < $0) }
    var children = children
    children.replaceSubrange(index...index, with: children[index].replacing(position, with: leaf))
    guard children.count > Self.childLimit else {
      return children.isEmpty ? [] : [ItemTree(children)]
    }
    let middle = children.count / 2
    return [ItemTree(Array(children[..<middle])), ItemTree(Array(children[middle...]))]
  }
}

// MARK: Reading

extension ItemTree {
  func item(at offset: Int) -> Item {
    var offset = offset
    for child in children {
      if offset < child.count { return child.item(at: offset) }
      offset -= child.count
    }
    guard let item else { preconditionFailure("an offset beyond a tree of \(count) items") }
    return item
  }

  /// Appends all items with `key` to `items`.
  func collect(_ key: String, into items: inout [Item]) {
    guard !isLeaf else {
      if position.key.hasSameBytes(as: key), let item { items.append(item) }
      return
    }
    let children = children
    var index = lastChild { $0.key.precedesByBytes(key) }
    while index < children.count, !key.precedesByBytes(children[index].position.key) {
      children[index].collect(key, into: &items)
      index += 1
    }
  }

  /// An in-order iterator, implemented as a stack of the subtrees still to visit.
  struct Cursor {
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

  static func < (first: ItemPosition, second: ItemPosition) -> Bool {
    first.key.hasSameBytes(as: second.key)
      ? first.member.precedesByBytes(second.member) : first.key.precedesByBytes(second.key)
  }
}

extension String {
  fileprivate func precedesByBytes(_ other: String) -> Bool {
    var (first, second) = (self, other)
    return first.withUTF8 { first in second.withUTF8 { first.lexicographicallyPrecedes($0) } }
  }
}
