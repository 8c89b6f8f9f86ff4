/// A channel whose memory use and next deadline a ``ChannelTable`` can track.
protocol ScheduledChannel: Sendable {
  /// The memory that the channel's messages use, in bytes.
  var size: Int { get }
  var dueAt: Instant { get }
}

/// Stores channels by ID, and tracks their total size and earliest deadline.
struct ChannelTable<Element: ScheduledChannel>: Sendable {
  private struct Timer: Comparable {
    let dueAt: Instant
    let id: ChannelID

    static func < (first: Timer, second: Timer) -> Bool {
      (first.dueAt, first.id) < (second.dueAt, second.id)
    }
  }

  private(set) var size = 0
  /// The channel IDs, oldest first.
  private(set) var ids: [ChannelID] = []
  private var channels: [ChannelID: Element] = [:]
  /// The channels' deadlines, including stale deadlines that are ignored when they come due.
  private var timers = Heap<Timer>()

  var count: Int { ids.count }
  var nextDue: Instant { timers.min?.dueAt ?? .never }

  subscript(id: ChannelID) -> Element? { channels[id] }

  func contains(_ id: ChannelID) -> Bool { channels.index(forKey: id) != nil }

  mutating func insert(_ channel: Element, as id: ChannelID) {
    ids.append(id)
    channels[id] = channel
  }

  /// Modifies a channel in place, or returns nil if the channel doesn't exist.
  @discardableResult
  mutating func update<Result>(_ id: ChannelID, _ body: (inout Element) -> Result) -> Result? {
    guard let index = channels.index(forKey: id) else { return nil }
    func apply(_ channel: inout Element, _ size: inout Int, _ timers: inout Heap<Timer>) -> Result {
      let dueAt = channel.dueAt
      size -= channel.size
      let result = body(&channel)
      size += channel.size
      if channel.dueAt != dueAt, channel.dueAt < .never {
        timers.insert(Timer(dueAt: channel.dueAt, id: id))
      }
      return result
    }
    return apply(&channels.values[index], &size, &timers)
  }

  /// Calls `body` for each channel that is due.
  ///
  /// `body` must move the channel's deadline past `now`.
  mutating func advance(to now: Instant, _ body: (inout Element) -> Void) {
    while nextDue <= now, let timer = timers.popMin() {
      update(timer.id) { if $0.dueAt == timer.dueAt { body(&$0) } }
    }
  }

  /// Calls `isKept` on every channel, and removes the channels for which it returns false.
  mutating func sweep(_ isKept: (inout Element) -> Bool) {
    ids = ids.filter { id in
      guard update(id, isKept) == false else { return true }
      size -= channels.removeValue(forKey: id)?.size ?? 0
      return false
    }
    channels.releaseSpareCapacity()
  }
}
