/// A FIFO queue that serializes the reads, or the writes, at one end of a connection.
struct MemoryCallQueue {
  private var tickets: [UInt64] = []
  private var lastTicket: UInt64 = 0
  /// The deadline for all calls in the queue.
  var deadline: ContinuousClock.Instant?

  /// Adds a call to the end of the queue and returns its ticket.
  mutating func enter() -> UInt64 {
    lastTicket += 1
    tickets.append(lastTicket)
    return lastTicket
  }

  /// The number of calls in the queue.
  var count: Int { tickets.count }

  /// Returns whether `ticket` is at the front of the queue.
  func isFirst(_ ticket: UInt64) -> Bool { tickets.first == ticket }

  mutating func leave(_ ticket: UInt64) {
    tickets.removeAll { $0 == ticket }
  }
}
