/// A FIFO queue of at most `limit` elements that counts the elements it drops while full.
///
/// After one drop, all later elements are dropped too until ``resetMissed()`` is called. The queued
/// elements therefore never have a gap.
package struct BoundedQueue<Element> {
  package let limit: Int
  package private(set) var count = 0
  package private(set) var missed = 0
  private var slots: [Element?] = []
  private var head = 0

  package init(limit: Int) {
    precondition(limit > 0, "a queue of \(limit) elements")
    self.limit = limit
  }

  /// Whether the queue has elements, or a count of missed elements, to report.
  package var hasPending: Bool { count > 0 || missed > 0 }

  package var first: Element? { count > 0 ? slots[head] : nil }

  /// Enqueues an element; returns false if it was dropped.
  @discardableResult
  package mutating func append(_ element: Element) -> Bool {
    guard missed == 0, count < limit else {
      missed += 1
      return false
    }
    if count == slots.count { grow() }
    slots[(head + count) % slots.count] = element
    count += 1
    return true
  }

  /// Counts an element that the caller dropped itself.
  package mutating func recordMiss() { missed += 1 }

  @discardableResult
  package mutating func popFirst() -> Element? {
    guard count > 0 else { return nil }
    let element = slots[head].take()
    head = (head + 1) % slots.count
    count -= 1
    if count == 0, slots.count > Self.idleSlotLimit { releaseSlots() }
    return element
  }

  /// Resets the count of missed elements and returns its previous value.
  package mutating func resetMissed() -> Int {
    defer { missed = 0 }
    return missed
  }

  package mutating func removeAll() {
    count = 0
    missed = 0
    releaseSlots()
  }

  /// The number of slots that an empty queue may keep, so that light traffic doesn't allocate.
  private static var idleSlotLimit: Int { 64 }

  private mutating func releaseSlots() {
    slots = []
    head = 0
  }

  private mutating func grow() {
    let ordered = slots[head...] + slots[..<head]
    let capacity = min(limit, max(8, 2 * slots.count))
    slots = ordered + [Element?](repeating: nil, count: capacity - slots.count)
    head = 0
  }
}
