import GrapevineCore
import GrapevineTransport

/// Counts a node's messages by topic, for the status page.
final class TopicTable: Sendable {
  /// A total, and its rate over the last five to ten seconds.
  struct Meter {
    private(set) var total = 0
    private var period: UInt64 = 0
    private var counts = (former: 0, current: 0)

    private static let periodLength: UInt64 = 5_000_000_000

    mutating func add(_ count: Int, now: Instant) {
      let current = max(period, now.nanoseconds / Self.periodLength)
      if current > period { counts = (current == period + 1 ? counts.current : 0, 0) }
      period = current
      counts.current += count
      total += count
    }

    func perSecond(now: Instant) -> Double {
      var meter = self
      meter.add(0, now: now)
      let seconds = Double(Self.periodLength + now.nanoseconds % Self.periodLength) / 1e9
      return (Double(meter.counts.former + meter.counts.current) / seconds * 100).rounded() / 100
    }
  }

  struct Counts {
    var sent = Meter()
    var received = Meter()
    /// Messages that a receiver missed because they were lost or its queue was full.
    var missed = 0
    /// Messages that arrived while the topic had no listener.
    var unheard = 0
  }

  /// The maximum number of topics counted separately; all other topics share the `nil` key.
  private static let topicLimit = 512
  /// A lower limit for topics that only other members use, so that peers can't fill the table.
  private static let foreignTopicLimit = 256

  private let counts = Locked<[NameKey?: Counts]>([:])

  func record(_ topic: String, isForeign: Bool = false, _ change: (inout Counts) -> Void) {
    counts.withLock { counts in
      let key = NameKey(name: topic)
      let limit = isForeign ? Self.foreignTopicLimit : Self.topicLimit
      change(&counts[counts.count < limit || counts[key] != nil ? key : nil, default: Counts()])
    }
  }

  /// Writes the JSON of `/topics`.
  func write(queues: [NameKey: Receivers.Queues], to json: inout JSONWriter) {
    var counts = counts.withLock { $0 }
    for (topic, _) in queues where counts[topic] == nil { counts[topic] = Counts() }
    let now = MonotonicClock.now()
    let sorted = counts.sorted { $0.key?.name ?? "" < $1.key?.name ?? "" }
    json.add("topics", each: sorted) { json, row in
      let queues = row.key.flatMap { queues[$0] } ?? Receivers.Queues()
      json.add("topic", row.key?.name)
      json.add("listeners", queues.listenerCount)
      json.add("answers", queues.hasResponder)
      json.add("sent", row.value.sent.total)
      json.add("sentPerSecond", row.value.sent.perSecond(now: now))
      json.add("received", row.value.received.total)
      json.add("receivedPerSecond", row.value.received.perSecond(now: now))
      json.add("queued", queues.messageCount)
      json.add("missed", row.value.missed)
      json.add("unheard", row.value.unheard)
    }
  }
}
