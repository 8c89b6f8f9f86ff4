/// Decides whether senders wait for a receiver; they don't while it is stuck.
package struct ReaderWatch: Sendable {
  /// The number of messages that the receiver had read when it last made progress, and that time.
  private var progress: (readCount: Int, at: Instant)?
  /// Whether the receiver has been stuck since its queue was last short.
  package private(set) var hasStalled: Bool = false

  /// How long a receiver may take for one message before it counts as stuck.
  package static var patience: TimeAmount { .seconds(5) }

  package init() {}

  /// Returns the part of a receiver's `unread` broadcasts that holds up senders.
  package mutating func review(_ unread: Unread, readCount: Int, now: Instant) -> Unread {
    guard unread.isNotable else {
      self = ReaderWatch()
      return unread
    }
    if progress?.readCount != readCount { progress = (readCount, now) }
    guard let progress, now.since(progress.at) >= Self.patience else { return unread }
    hasStalled = true
    return Unread()
  }
}
