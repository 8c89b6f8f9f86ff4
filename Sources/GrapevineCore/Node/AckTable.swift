/// Issues sequence numbers, and knows which part waits for the acknowledgement of each.
struct AckTable: Sendable {
  enum Owner: Sendable {
    /// The failure detector probes a silent member.
    case probe
    /// The failure detector measures a long round trip.
    case timedPing
    /// This node asks members whether they hear it.
    case damping
    /// A member is asked about a report that it is down.
    case challenge
    /// This node pings a member for another.
    case relay
    /// A user asks whether a member answers.
    case reach
    case roundTrips
    /// A newcomer wants a member's name.
    case takeover
    /// A member's packets come from an unexpected address.
    case addressDoubt

    /// Whether peers or users set the pace of its pings, so that it must remove its entries itself.
    fileprivate var removesEntries: Bool {
      switch self {
      case .challenge, .relay, .reach, .takeover: true
      case .probe, .timedPing, .damping, .roundTrips, .addressDoubt: false
      }
    }
  }

  private struct Entry: Sendable {
    let sequence: SequenceNumber
    let owner: Owner
    let sentAt: Instant
  }

  private var entries: [Entry] = []
  private var last: SequenceNumber

  /// The intervals after which an entry expires, unless its owner removes it.
  static let lifetime: UInt64 = 64

  init(after sequence: SequenceNumber) {
    last = sequence
  }

  mutating func takeSequence() -> SequenceNumber {
    last &+= 1
    return last
  }

  func count(of owner: Owner) -> Int { entries.count { $0.owner == owner } }

  func owner(of sequence: SequenceNumber) -> Owner? {
    entries.last { $0.sequence == sequence }?.owner
  }

  mutating func add(_ sequence: SequenceNumber, for owner: Owner, now: Instant) {
    entries.append(Entry(sequence: sequence, owner: owner, sentAt: now))
  }

  mutating func remove(_ sequence: SequenceNumber) {
    if let index = entries.firstIndex(where: { $0.sequence == sequence }) {
      entries.remove(at: index)
    }
  }

  mutating func expire(interval: UInt64, now: Instant) {
    entries.removeAll {
      !$0.owner.removesEntries && now.since($0.sentAt) > Self.lifetime * interval
    }
  }
}

extension LocalNode {
  /// Returns a sequence number whose acknowledgements go to `owner`.
  mutating func expectAck(for owner: AckTable.Owner) -> SequenceNumber {
    let sequence = takeSequence()
    acks.add(sequence, for: owner, now: clock)
    return sequence
  }
}
