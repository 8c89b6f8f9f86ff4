/// Judges this node's link by the round trips to its neighbors.
///
/// A queue on that link delays the answers of all neighbors. So only a majority of them counts, and
/// no slow or distant member can make the link look full.
package struct LinkEvidence: Sendable {
  private struct Neighbor: Sendable {
    let peer: MemberKey
    var roundTrip: RoundTrip = RoundTrip()
    /// The delay of the last ack, and whether only a queue explains it.
    var delay: TimeAmount = .zero
    var hasQueue: Bool = false
  }

  private var paths: [Neighbor] = []
  /// When the latest ping left whose ack has met no queue.
  private var freeAt: Instant = .zero
  private var loadedUntil: Instant = .zero
  /// Since when most neighbors' acks have waited in a queue, and how often that has overflowed.
  private var standingQueue: (start: Instant, overflowCount: Int)?
  /// The peak round trip to the slowest neighbor but one; nil until it is measured.
  package private(set) var roundTrip: TimeAmount?

  /// The delay from which a queue counts as overflowing.
  package static var longDelay: TimeAmount { .milliseconds(150) }
  /// How long a queue must stand and how often it must overflow, so that a burst doesn't count.
  package static var fullQueue: (time: TimeAmount, overflowCount: Int) { (.milliseconds(500), 8) }
  /// How long a link stays loaded after its queue was last seen.
  package static var loadedTime: TimeAmount { .seconds(4) }

  package init() {}

  package var neighbors: [MemberKey] {
    get { paths.map(\.peer) }
    set { paths = newValue.map { peer in paths.first { $0.peer == peer } ?? Neighbor(peer: peer) } }
  }

  /// The neighbors that haven't answered yet.
  var unmeasured: [MemberKey] { paths.filter { $0.roundTrip.base == nil }.map(\.peer) }

  /// The neighbors whose last acks speak against a standing queue.
  var dissenters: [MemberKey] {
    standingQueue == nil ? [] : paths.filter { !$0.hasQueue }.map(\.peer)
  }

  /// The round trip to the most distant neighbor, without queues.
  var pathTime: TimeAmount { paths.reduce(.zero) { max($0, $1.roundTrip.base ?? .zero) } }

  /// Returns ``roundTrip``, or that of the fastest neighbor for a member of this node's zone.
  func roundTrip(to member: MemberKey, _ node: borrowing LocalNode) -> TimeAmount? {
    node.isNear(member) ? paths.lazy.compactMap(\.roundTrip.peak).min() : roundTrip
  }

  package func isLoaded(at now: Instant) -> Bool { now < loadedUntil }

  /// Counts a lost packet as an overflow; without a standing queue, losses are probably random.
  package mutating func recordLoss() { standingQueue?.overflowCount += 1 }

  /// Records the ack to a ping, and returns whether the link is full.
  package mutating func recordAck(from peer: MemberKey, sentAt: Instant, now: Instant) -> Bool {
    guard let index = paths.firstIndex(where: { $0.peer == peer }) else { return false }
    let time = now.since(sentAt)
    let delay = paths[index].roundTrip.record(time, now: now)
    // Jitter can double a short round trip, and add half to a long one.
    let base = time - delay
    let isDraining = delay < exchange(&paths[index].delay, with: delay).eighth * 7
    let isLate = delay >= min(RoundTrip.noise + base, max(Self.longDelay, base.half))
    if !isLate { freeAt = max(freeAt, sentAt) }
    // No packet overtakes another in a queue, so an overtaken ack has waited somewhere else.
    paths[index].hasQueue = isLate && sentAt >= freeAt
    roundTrip = paths.compactMap(\.roundTrip.peak).sorted().suffix(2).first
    let count = paths.count(where: \.hasQueue)
    if !isLoaded(at: now), 2 * count <= paths.count {
      // Without a queue on this link, a late answer only shows a slow neighbor.
      let base = paths.compactMap(\.roundTrip.base).sorted().suffix(2).first ?? .zero
      roundTrip = roundTrip.map { min($0, 2 * base + RoundTrip.noise) }
    }
    let isMajority = 2 * count > paths.count
    // A long queue doesn't stand if a whole round trip takes half as long. A short one drains that
    // far between bursts, and still overflows.
    let isDisproved = 2 * paths.count { $0.delay >= max(Self.longDelay, 2 * time) } > paths.count
    if !isMajority || isDisproved || !isLoaded(at: now) { standingQueue = nil }
    guard paths[index].hasQueue, isMajority || isLoaded(at: now) && count > 1 else { return false }
    loadedUntil = now.advanced(by: Self.loadedTime)
    guard isMajority else { return false }
    var queue = standingQueue ?? (now, 0)
    if delay >= Self.longDelay { queue.overflowCount += 1 }
    standingQueue = queue
    // A pause of one process delays only the pings that were sent before its end.
    return sentAt > queue.start && now.since(queue.start) >= Self.fullQueue.time
      && queue.overflowCount >= Self.fullQueue.overflowCount && !isDraining
  }

  /// Records the answer to a pull, and returns its time in queues.
  mutating func recordAnswer(from peer: MemberKey, sentAt: Instant, now: Instant) -> TimeAmount {
    let time = now.since(sentAt)
    guard let index = paths.firstIndex(where: { $0.peer == peer }) else { return time - pathTime }
    return paths[index].roundTrip.record(time, allowance: Self.longDelay, now: now)
  }

  /// Frees the link, because the pushes that loaded it have stopped.
  mutating func recordIdleness() { loadedUntil = .zero }

  /// Starts afresh with a loaded link, so that a node that attaches itself adds load gradually.
  mutating func restart(now: Instant) {
    for index in paths.indices { paths[index].hasQueue = false }
    (standingQueue, loadedUntil) = (nil, now.advanced(by: Self.loadedTime.half))
  }
}
