/// Issues sequence numbers, and records which part of the engine is waiting for each ack.
struct AckTable: Sendable {
  enum Owner: Sendable {
    /// The failure detector is probing a silent member.
    case probe
    /// The failure detector is measuring a long round trip.
    case timedPing
    /// This node is pinging a member that was reported as down.
    case challenge
    /// This node is pinging a member on behalf of another member.
    case relay
    /// The user requested a reachability check.
    case reach
    /// The user requested round-trip measurements.
    case roundTrips
    /// A checkup tests a path.
    case checkup
    /// A new instance claims the name of the pinged member.
    case takeover
    /// A member's packets come from an unexpected address.
    case addressCheck
    /// Flow control is measuring the queue on this node's link.
    case link
    /// This node has left, and a member doesn't answer on a stream.
    case leave

    /// Whether the owner removes its entries itself, instead of letting them expire.
    ///
    /// An owner must do so if peers or users control how often it pings.
    fileprivate var removesOwnEntries: Bool {
      switch self {
      case .challenge, .relay, .reach, .checkup, .takeover, .link: true
      case .probe, .timedPing, .roundTrips, .addressCheck, .leave: false
      }
    }
  }

  private struct Entry: Sendable {
    let sequence: SequenceNumber
    let owner: Owner
    let sentAt: Instant
  }

  private var entries: [Entry] = []
  private var lastSequence: SequenceNumber

  /// The number of intervals after which an entry expires, if its owner doesn't remove entries
  /// itself.
  static let lifetime = 64

  init(after sequence: SequenceNumber) {
    lastSequence = sequence
  }

  mutating func nextSequence() -> SequenceNumber {
    lastSequence &+= 1
    return lastSequence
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

  mutating func expire(interval: TimeAmount, now: Instant) {
    entries.removeAll {
      !$0.owner.removesOwnEntries && now.since($0.sentAt) > Self.lifetime * interval
    }
    entries.releaseSpareCapacity()
  }
}

extension LocalNode {
  /// Returns a new sequence number whose acks are routed to `owner`.
  mutating func expectAck(for owner: AckTable.Owner) -> SequenceNumber {
    let sequence = nextSequence()
    acks.add(sequence, for: owner, now: clock)
    return sequence
  }
}
