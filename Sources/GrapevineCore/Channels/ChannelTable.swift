/// What a ``ChannelTable`` needs to know of a channel.
protocol ScheduledChannel: Sendable {
  /// The bytes of memory that its messages take.
  var size: Int { get }
  var dueAt: Instant { get }
}

/// Channels by their numbers, with the sum of their sizes and the next one that is due.
struct ChannelTable<Element: ScheduledChannel>: Sendable {
  private struct Timer: Comparable {
    let dueAt: Instant
    let id: ChannelID

    static func < (first: Timer, second: Timer) -> Bool {
      (first.dueAt, first.id) < (second.dueAt, second.id)
    }
  }

  private(set) var size = 0
  /// From the oldest on.
  private(set) var ids: [ChannelID] = []
  private var channels: [ChannelID: Element] = [:]
  /// A timer whose time is no longer its channel's is skipped.
  private var timers = Heap<Timer>()

  var count: Int { ids.count }
  var nextDue: Instant { timers.least?.dueAt ?? .never }

  subscript(id: ChannelID) -> Element? { channels[id] }

  func contains(_ id: ChannelID) -> Bool { channels.index(forKey: id) != nil }

  mutating func insert(_ channel: Element, as id: ChannelID) {
    ids.append(id)
    channels[id] = channel
  }

  /// Changes a channel in place; nil if there is none.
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

  /// Calls `body` with each channel that is due, which must then be due later.
  mutating func advance(to now: Instant, _ body: (inout Element) -> Void) {
    while nextDue <= now, let timer = timers.removeLeast() {
      update(timer.id) { if $0.dueAt == timer.dueAt { body(&$0) } }
    }
  }

  /// Changes all channels, and removes those for which `isKept` returns false.
  mutating func sweep(_ isKept: (inout Element) -> Bool) {
    ids = ids.filter { id in
      guard update(id, isKept) == false else { return true }
      size -= channels.removeValue(forKey: id)?.size ?? 0
      return false
    }
  }
}
