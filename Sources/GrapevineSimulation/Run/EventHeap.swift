/// An event in the simulator's time-ordered queue, stored as plain integers so it is cheap to copy.
package enum ScheduledEvent: Sendable {
  /// A node's engine may have reached its deadline.
  case wake(node: Int)
  /// A datagram reaches its target's downlink.
  case arrival(packet: Int)
  /// A datagram has passed its target's downlink.
  case delivery(packet: Int)
  /// The next chunk of a stream arrives.
  case streamChunk(StreamHandle)
  /// The sender of a stream learns that `count` bytes were read.
  case streamAcknowledgement(StreamHandle, count: Int)
  /// A connection that is still connecting or stalled may have timed out.
  case streamTimeout(StreamHandle)
  /// An action that the scenario scheduled, as an index into `scheduledActions`.
  case action(Int)
}

/// A min-heap of scheduled events, ordered by time and then by insertion order.
///
/// The heap is 4-ary and not generic, for speed: half of a run's work passes through it.
package struct EventHeap {
  private var slots: [Slot] = []
  private var insertionCount: UInt64 = 0

  private struct Slot {
    let time: UInt64
    let order: UInt64
    let event: ScheduledEvent

    @inline(__always)
    func precedes(_ other: Slot) -> Bool {
      time == other.time ? order < other.order : time < other.time
    }
  }

  package init() {}

  package var nextTime: UInt64? { slots.first?.time }

  /// - Complexity: O(log n), where n is the number of scheduled events.
  package mutating func push(_ event: ScheduledEvent, at time: UInt64) {
    let slot = Slot(time: time, order: insertionCount, event: event)
    insertionCount += 1
    slots.append(slot)
    slots.withUnsafeMutableBufferPointer { slots in
      var hole = slots.count - 1
      while hole > 0 {
        let parent = (hole - 1) / 4
        guard slot.precedes(slots[parent]) else { break }
        slots[hole] = slots[parent]
        hole = parent
      }
      slots[hole] = slot
    }
  }

  /// - Complexity: O(log n), where n is the number of scheduled events.
  package mutating func popFirst() -> (time: UInt64, occurrence: ScheduledEvent)? {
    guard let first = slots.first, let last = slots.popLast() else { return nil }
    if !slots.isEmpty { slots.withUnsafeMutableBufferPointer { Self.siftDown(last, in: $0) } }
    return (first.time, first.event)
  }

  /// Sifts `slot` down from the vacant root to its place in the heap.
  private static func siftDown(_ slot: Slot, in slots: UnsafeMutableBufferPointer<Slot>) {
    var hole = 0
    while 4 * hole + 1 < slots.count {
      var least = 4 * hole + 1
      for child in least + 1..<min(least + 4, slots.count)
      where slots[child].precedes(slots[least]) {
        least = child
      }
      guard slots[least].precedes(slot) else { break }
      slots[hole] = slots[least]
      hole = least
    }
    slots[hole] = slot
  }
}
