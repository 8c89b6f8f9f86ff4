import GrapevineCore
import GrapevineTransport

/// A queue of unread elements, bounded by count and size, that marks where elements were missed.
final class Inbox<Element: Sendable>: Sendable {
  enum Item {
    case element(Element)
    case missed(Int)
  }

  private struct State {
    /// The queued items, with at most one `missed` marker before each element.
    var items = BoundedQueue<(item: Item, size: Int)>(limit: .max)
    var count = 0
    var size = 0
    /// The number of elements missed after the last item.
    var missed = 0
    var isFinished = false
    var readCount: Int = 0
    /// The sources of the elements since the inbox was last empty, if there are several.
    var sources: Set<MemberID> = []
    var lastSource: MemberID?

    mutating func record(_ source: MemberID) {
      if count == 0, !sources.isEmpty { sources = [] }
      guard source != lastSource else { return }
      if let lastSource, count > 0, sources.count < Inbox.sourceLimit {
        sources.formUnion([lastSource, source])
      }
      lastSource = source
    }

    var isReady: Bool { items.count > 0 || missed > 0 || isFinished }

    mutating func pop() -> Item? {
      guard let (item, size) = items.popFirst() else {
        defer { missed = 0 }
        return missed > 0 ? .missed(missed) : nil
      }
      if case .element = item { (count, readCount) = (count - 1, readCount + 1) }
      self.size -= size
      return item
    }

    mutating func removeAll() -> [Element] {
      var unread: [Element] = []
      while let item = pop() {
        if case .element(let element) = item { unread.append(element) }
      }
      return unread
    }
  }

  let readers = Waiters()
  private let state = Locked(State())
  let limit: Int
  let byteLimit: Int

  /// The most sources that get their own `limit`.
  static var sourceLimit: Int { 64 }

  init(limit: Int, byteLimit: Int) {
    self.limit = limit
    self.byteLimit = byteLimit
  }

  var count: Int { state.withLock { $0.count } }

  var progress: (unread: Unread, readCount: Int) {
    state.withLock { (Unread(count: $0.count, size: $0.size), $0.readCount) }
  }

  /// The unread elements; O(n).
  var elements: [Element] {
    var copy = state.withLock { $0 }
    return copy.removeAll()
  }

  /// Appends an element without waking readers, or returns false if it doesn't fit.
  ///
  /// An empty inbox accepts an element of any size. Each `source` adds `limit` elements of room,
  /// because senders that wait for the reader don't know of each other.
  func append(_ element: Element, size: Int, from source: MemberID? = nil) -> Bool {
    state.withLock { state in
      if let source { state.record(source) }
      let shareCount = source == nil ? 1 : max(1, state.sources.count)
      guard state.count / shareCount < limit, state.count == 0 || state.size + size <= byteLimit
      else { return false }
      if state.missed > 0 { state.items.append((.missed(state.missed), 0)) }
      state.items.append((.element(element), size))
      state.missed = 0
      state.count += 1
      state.size += size
      return true
    }
  }

  func recordMissed(_ count: Int) {
    state.withLock { $0.missed = min($0.missed + count, 1 << 62) }
  }

  /// Marks the inbox as finished without waking readers; queued items can still be read.
  func finish() {
    state.withLock { $0.isFinished = true }
  }

  /// Removes and returns the unread elements.
  @discardableResult
  func removeAll() -> [Element] {
    state.withLock { $0.removeAll() }
  }

  /// Waits for the next item, or returns nil if the inbox has ended or the task is cancelled.
  func next() async -> Item? {
    while !Task.isCancelled {
      let (item, isFinished) = state.withLock { ($0.pop(), $0.isFinished) }
      if item != nil || isFinished { return item }
      await readers.wait { state.withLock { $0.isReady } }
    }
    return nil
  }
}
