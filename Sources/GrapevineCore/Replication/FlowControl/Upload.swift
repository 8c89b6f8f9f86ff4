import GrapevineHashing

/// Submits the changes of a detached node no faster than collectors acknowledge them.
///
/// Each full packet goes to a random member, and its receipt waits in that member's queue. So the
/// round trips show the queues of this node's link, and of the links that forward the changes.
struct Upload: Sendable {
  private struct Packet {
    let sections: [UInt8]
    let number: SequenceNumber
    /// When the packet last left; nil while it waits for room in the window.
    var sentAt: Instant?
    var attemptCount: Int = 0
  }

  /// The version after which this node's changes still wait to be packed.
  private(set) var backlog: Version?
  /// When the next packet counts as lost.
  private(set) var dueAt: Instant = .never
  /// When changes last had to wait for the window.
  private(set) var limitedAt: Instant = .zero
  /// The unacknowledged packets, oldest first.
  private var packets: [Packet] = []
  /// The window in sixty-fourths of a packet.
  private var fineWindow: Int = 64 * Self.windowRange.lowerBound
  private var shrunkAt: Instant = .zero
  private var roundTrip: RoundTrip = RoundTrip()
  /// The round trip of full packets; a small one crosses a slow link sooner, even without a queue.
  private var fullRoundTrip: RoundTrip = RoundTrip()
  /// This node's state as it was when the current pass over the backlog began; see ``Transfers``.
  ///
  /// Answers to pulls use it too, which gives new values about a tenth more of a full link.
  private(set) var pass: MemberRecord?

  /// The maximum number of unacknowledged packets: a window, and the pieces of an entry.
  static var limit: Int { 2 * PullRequest.windowLimit }
  private static var windowRange: ClosedRange<Int> { 3...PullRequest.windowLimit }
  /// The number of attempts after which a packet is left to pulls.
  private static var attemptLimit: Int { 5 }

  var count: Int { packets.count }
  var isEmpty: Bool { backlog == nil && packets.isEmpty }
  private var window: Int { fineWindow / 64 }

  /// Returns the number by which a receipt names the sections of a submission.
  static func number(of sections: [UInt8]) -> SequenceNumber {
    SequenceNumber(truncatingIfNeeded: XXH64.hash(sections))
  }

  /// Sends a detached member the receipt for its submission.
  static func acknowledge(_ sections: [UInt8], of member: MemberKey, _ node: inout LocalNode) {
    guard let slot = node.members.slot(of: member) else { return }
    var bytes: [UInt8] = []
    Signal.answer(number(of: sections), packetCount: 0).writePush(of: node.key, to: &bytes)
    Trees.send(bytes, onlyTo: slot, &node)
  }

  mutating func add(since base: Version) { backlog = min(backlog ?? base, base) }

  /// Skips the changes that a peer has pulled, while no member can collect them.
  ///
  /// That halves the delay of the slowest writes when all links are half full.
  mutating func recordPulled(upTo version: Version, _ trees: Trees, _ node: borrowing LocalNode) {
    guard let base = backlog, version > base, !trees.hasCollector(node) else { return }
    backlog = version < node.ownVersion ? version : nil
  }

  /// Sends what the window has room for, and returns false if the backlog needs a stream.
  mutating func advance(_ collector: inout Collector, _ trees: Trees, _ node: inout LocalNode)
    -> Bool
  {
    guard trees.hasCollector(node) else {
      (packets, pass, dueAt) = ([], nil, .never)
      return true
    }
    let time = 2 * (roundTrip.peak ?? node.interval.half) + 2 * Collector.delay
    let timeout = min(time, 4 * node.responseTimeout)
    expire(before: node.clock - timeout, now: node.clock)
    let fitsInPackets = pack(node)
    var room = window - packets.count { $0.sentAt != nil }
    for index in packets.indices where room > 0 && packets[index].sentAt == nil {
      collector.submit(packets[index].sections, trees, &node)
      packets[index].sentAt = node.clock
      packets[index].attemptCount += 1
      room -= 1
    }
    if backlog != nil || packets.count > window { limitedAt = node.clock }
    dueAt = packets.reduce(.never) { min($0, $1.sentAt?.advanced(by: timeout) ?? .never) }
    return fitsInPackets
  }

  /// Handles a receipt; `pathTime` is the round trip to a distant member, without queues.
  mutating func confirm(
    _ number: SequenceNumber,
    pathTime: TimeAmount,
    _ node: borrowing LocalNode
  ) {
    guard let index = packets.firstIndex(where: { $0.number == number }) else { return }
    let isLimited = packets.count >= window
    let packet = packets.remove(at: index)
    guard let elapsed = packet.sentAt.map(node.clock.since), packet.attemptCount == 1 else {
      return
    }
    roundTrip.record(elapsed, now: node.clock)
    guard isLimited, Collector.isFull(packet.sections, node) else { return }
    let base = elapsed - fullRoundTrip.record(elapsed, allowance: .max, now: node.clock)
    // The window settles where a third of the receipts take twice as long as they have to.
    let step = 64 * 64 / fineWindow
    resize(to: fineWindow + (elapsed > 2 * max(base, pathTime) ? -step : step / 2))
  }

  private mutating func expire(before time: Instant, now: Instant) {
    for index in packets.indices {
      guard let sentAt = packets[index].sentAt, sentAt <= time, sentAt < now else { continue }
      packets[index].sentAt = nil
      guard sentAt >= shrunkAt else { continue }
      resize(to: fineWindow * 3 / 4)
      shrunkAt = now
    }
    packets.removeAll { $0.sentAt == nil && $0.attemptCount == Self.attemptLimit }
  }

  private mutating func pack(_ node: borrowing LocalNode) -> Bool {
    guard let base = backlog, packets.count < window else { return true }
    var packer = SectionPacker(
      size: Collector.capacity(node),
      packetLimit: window - packets.count,
      pieceLimit: PullRequest.windowLimit
    )
    var record = node.members[node.slot]
    if let pass, pass.key == node.key, pass.state.isWorthFinishing(before: record.state) {
      record = pass
    }
    let (outcome, version) = packer.addChanges(of: record, since: base, now: node.clock)
    packets += packer.packets.map { Packet(sections: $0, number: Self.number(of: $0)) }
    pass = outcome == .bufferFull ? record : nil
    backlog = outcome != .needsStream && version < node.ownVersion ? version : nil
    return outcome != .needsStream
  }

  private mutating func resize(to size: Int) {
    fineWindow = min(max(size, 64 * Self.windowRange.lowerBound), 64 * Self.windowRange.upperBound)
  }
}
