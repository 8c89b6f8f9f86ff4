/// How many bytes may be in flight on a path, found from queueing delay and loss.
///
/// The answer to a poll shows that all bytes sent before the poll have left the network, delivered
/// or lost. So the window needs no acknowledgement for each packet, and serves all channels.
/// As in TCP Vegas, it keeps a small backlog in the queue of the slowest link.
struct CongestionWindow: Sendable {
  private var size = Self.initialSize
  private var sent: UInt64 = 0
  private var drained: UInt64 = 0
  /// The unanswered polls, each with the bytes that had been sent by then.
  private var polls: [(clock: Instant, sent: UInt64)] = []
  /// The latest round trips; the least delayed counts, as one late member or moment is no queue.
  private var samples = [PathDelay.Sample]()
  private var isStartingUp = true
  /// The size at which a queue last overflowed.
  private var overflowSize = UInt64.max
  /// The window has been full while the bytes before this count were in flight.
  private var limitedUpTo: UInt64 = 0
  /// Until then, loss and delay are still the results of the size before the last reduction.
  private var recoveryEnd = Instant.zero
  /// Until then, round trips are known from a time when this window added nothing to a queue.
  private var baselineEnd = Instant.zero

  private static var packetSize: UInt64 { 1_400 }
  private static var initialSize: UInt64 { 10 * packetSize }
  private static var sizeLimit: UInt64 { 16 << 20 }
  /// The bytes that it keeps in a queue: enough to fill a link, few enough to share it.
  private static var backlogLimit: UInt64 { 18_000 }
  /// A small packet costs its receiver nearly as much as a full one.
  private static var chargeMinimum: Int { 256 }
  private static var pollLimit: Int { 64 }
  private static var sampleCount: Int { 3 }
  /// A shorter delay can come from a scheduler as well as from a queue.
  private static var jitter: UInt64 { 1_000_000 }
  /// From this delay on, loss is taken for the overflow of a queue.
  private static var queueDelay: UInt64 { 5_000_000 }
  /// From this delay on, it shrinks without any loss, so that heartbeats aren't late.
  private static var delayLimit: UInt64 { 100_000_000 }

  var hasRoom: Bool { sent - drained < size || PlantedFault.messageIgnoresCongestion.isPlanted }
  var oldestPoll: Instant? { polls.first?.clock }
  var seesQueue: Bool { sample.queueing >= Self.queueDelay }
  var wasLastDelayed: Bool { samples.last?.queueing ?? 0 >= 2 * Self.queueDelay }
  /// Says that a poll should follow now, to keep the window moving.
  var needsPoll: Bool { !hasRoom || sent - (polls.last?.sent ?? drained) >= size / 2 }

  private var sample: PathDelay.Sample { samples.min() ?? PathDelay.Sample() }

  /// How long `count` small packets take if the link is full.
  func time(forPackets count: Int, roundTrip: UInt64) -> UInt64 {
    UInt64(count * Self.chargeMinimum) * roundTrip / size
  }

  mutating func recordPackets(_ count: Int, ofSize packetSize: Int) {
    sent += UInt64(count * max(packetSize, Self.chargeMinimum))
    if !hasRoom { limitedUpTo = sent }
  }

  mutating func recordPoll(_ clock: Instant) {
    guard sent > polls.last?.sent ?? drained else { return }
    if polls.count == Self.pollLimit { polls.remove(at: Self.pollLimit / 2) }
    polls.append((clock, sent))
  }

  /// Handles the answer to a poll; false if a later poll has been answered before.
  @discardableResult
  mutating func handleAnswer(to clock: Instant, _ new: PathDelay.Sample?, at now: Instant) -> Bool {
    guard let index = polls.lastIndex(where: { $0.clock <= clock }) else { return false }
    let (count, wasLimited) = (polls[index].sent - drained, drained < limitedUpTo)
    drained += count
    polls.removeFirst(index + 1)
    if let new { samples.append(new) }
    if samples.count > Self.sampleCount { samples.removeFirst() }
    guard now >= recoveryEnd else { return true }
    let (delay, share) = (sample.queueing, min(count, size))
    let backlog = delay < Self.jitter ? 0 : size * (delay / 1_000) / (sample.total / 1_000)
    if backlog > Self.backlogLimit || delay >= Self.delayLimit {
      (size, isStartingUp) = (max(size - share / 8, Self.packetSize), false)
    } else if wasLimited {
      size = min(size + growth(backlog: backlog) * share / size, Self.sizeLimit)
    }
    return true
  }

  /// Shrinks the window; loss without a queue may be random, and leaves it its initial size.
  mutating func handleLoss(at now: Instant, recoveryTime: UInt64) {
    guard now >= recoveryEnd else { return }
    let isLong = { (sample: PathDelay.Sample) in sample.total >= Self.queueDelay }
    (isStartingUp, recoveryEnd) = (false, now.advanced(by: recoveryTime))
    if seesQueue {
      (overflowSize, size) = (size, max(size / 2, min(size, 3 * Self.packetSize)))
    } else if now < baselineEnd || samples.count(where: isLong) < Self.sampleCount {
      size = max(size * 7 / 10, min(2 * size, Self.initialSize))
    } else {
      // A queue that was full at every measurement looks like a long way. Let it drain once.
      (size, baselineEnd) = (Self.packetSize, now.advanced(by: 2 * PathDelay.period))
    }
  }

  /// The bytes to add in a round trip.
  private func growth(backlog: UInt64) -> UInt64 {
    guard let worst = samples.max()?.queueing, samples.count == Self.sampleCount,
      worst < 2 * Self.queueDelay
    else {
      // As in CUBIC, it lingers below the size that caused loss.
      let isNearLoss = size > overflowSize / 8 * 5 && size < overflowSize
      return max(Self.packetSize / 8, size / 32) / (isNearLoss ? 3 : 1)
    }
    guard worst < Self.queueDelay, backlog < Self.backlogLimit / 2 else { return Self.packetSize }
    return isStartingUp ? size : max(Self.packetSize, size / 8)
  }
}
