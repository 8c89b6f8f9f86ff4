/// Adapts the send rate on a path to the observed queueing delay and packet loss.
///
/// The window limits the bytes in flight. The reply to a poll shows that all bytes sent before the
/// poll have left the network, whether delivered or lost. The window therefore needs no per-packet
/// acknowledgements, and all channels can share it. Like TCP Vegas, the algorithm aims for a small
/// backlog in the queue of the bottleneck link.
package struct CongestionWindow: Sendable {
  private var size = Self.initialSize
  private var sent: UInt64 = 0
  private var drained: UInt64 = 0
  /// The unanswered polls, each with the total bytes sent before it.
  private var polls: [(clock: Instant, sent: UInt64)] = []
  /// The latest round-trip samples.
  ///
  /// Only the least delayed sample is used, since a single late reply doesn't indicate a queue.
  private var samples = [PathDelay.Sample]()
  private var isInSlowStart = true
  /// The window size at which a queue last overflowed.
  private var overflowSize = UInt64.max
  /// The value of `sent` when the window was last full.
  private var limitedUpTo: UInt64 = 0
  /// The end of the recovery period, during which loss and delay still reflect the previous size.
  private var recoveryEnd = Instant.zero
  /// The time until which the baseline round trip, measured with a drained queue, stays valid.
  private var baselineEnd = Instant.zero
  /// The value of `sent` at which the current slowdown ends.
  ///
  /// During a slowdown, only a quarter of the window is used. This shortens the sender's own queue,
  /// which would otherwise become part of the baseline round trip and keep growing.
  private var slowdownEnd: UInt64 = 0
  private var nextSlowdown = Instant.zero

  private static var packetSize: UInt64 { 1_400 }
  private static var initialSize: UInt64 { 10 * packetSize }
  private static var sizeLimit: UInt64 { 16 << 20 }
  /// The target backlog in bytes: enough to keep a link busy, but leaving room for other traffic.
  private static var backlogLimit: UInt64 { 18_000 }
  /// The minimum number of bytes charged per packet.
  ///
  /// A small packet costs the receiver almost as much as a large packet.
  private static var minimumCharge: Int { 256 }
  private static var pollLimit: Int { 64 }
  private static var sampleCount: Int { 3 }
  private static var roundTripsPerSlowdown: Int { 100 }
  /// The delay below which scheduling jitter can't be distinguished from queueing.
  private static var jitter: TimeAmount { .milliseconds(1) }
  /// The queueing delay at or above which loss is treated as a queue overflow.
  private static var queueingThreshold: TimeAmount { .milliseconds(5) }
  /// The queueing delay at which the window shrinks even without loss, to keep heartbeats on time.
  private static var delayLimit: TimeAmount { .milliseconds(100) }

  package init() {}

  package var hasCapacity: Bool {
    sent - drained < (sent < slowdownEnd ? size / 4 : size)
      || Mutation.messageIgnoresCongestion.isEnabled
  }
  var oldestPoll: Instant? { polls.first?.clock }
  var isQueueing: Bool { bestSample.queueing >= Self.queueingThreshold }
  var isLastSampleDelayed: Bool { samples.last?.queueing ?? .zero >= 2 * Self.queueingThreshold }
  /// Whether a poll should be sent now to keep the window advancing.
  var needsPoll: Bool { !hasCapacity || sent - (polls.last?.sent ?? drained) >= size / 2 }

  private var bestSample: PathDelay.Sample { samples.min() ?? PathDelay.Sample() }

  /// Returns how long `count` small packets take to send on a full link.
  func transmissionTime(forPackets count: Int, roundTrip: TimeAmount) -> TimeAmount {
    count * Self.minimumCharge * roundTrip / Int(size)
  }

  package mutating func recordPackets(_ count: Int, ofSize packetSize: Int) {
    sent += UInt64(count * max(packetSize, Self.minimumCharge))
    if !hasCapacity { limitedUpTo = sent }
  }

  package mutating func recordPoll(_ clock: Instant) {
    guard sent > polls.last?.sent ?? drained else { return }
    if polls.count == Self.pollLimit { polls.remove(at: Self.pollLimit / 2) }
    polls.append((clock, sent))
  }

  /// Handles the reply to a poll, or returns false if a later poll has already been answered.
  @discardableResult
  package mutating func handleReply(to clock: Instant, _ new: PathDelay.Sample?, at now: Instant)
    -> Bool
  {
    guard let index = polls.lastIndex(where: { $0.clock <= clock }) else { return false }
    let (count, wasLimited) = (polls[index].sent - drained, drained < limitedUpTo)
    drained += count
    polls.removeFirst(index + 1)
    if let new { samples.append(new) }
    if samples.count > Self.sampleCount { samples.removeFirst() }
    guard now >= recoveryEnd, sent >= slowdownEnd else { return true }
    let (delay, share) = (bestSample.queueing, min(count, size))
    let backlog =
      delay < Self.jitter ? 0 : size * delay.wholeMicroseconds / bestSample.total.wholeMicroseconds
    if backlog > Self.backlogLimit, now >= nextSlowdown {
      let interval = min(Self.roundTripsPerSlowdown * bestSample.total, PathDelay.period)
      (slowdownEnd, nextSlowdown) = (sent + size, now.advanced(by: interval))
    }
    if backlog > Self.backlogLimit || delay >= Self.delayLimit {
      (size, isInSlowStart) = (max(size - share / 8, Self.packetSize), false)
    } else if wasLimited {
      size = min(size + growth(backlog: backlog) * share / size, Self.sizeLimit)
    }
    return true
  }

  /// Shrinks the window after a loss.
  ///
  /// A loss without queueing delay may be random. After such a loss, the window normally doesn't
  /// shrink below its initial size.
  package mutating func handleLoss(at now: Instant, recoveryTime: TimeAmount) {
    guard now >= recoveryEnd else { return }
    let isLong = { (sample: PathDelay.Sample) in sample.total >= Self.queueingThreshold }
    (isInSlowStart, slowdownEnd, recoveryEnd) = (false, 0, now.advanced(by: recoveryTime))
    if isQueueing {
      (overflowSize, size) = (size, max(size / 2, min(size, 3 * Self.packetSize)))
    } else if now < baselineEnd || samples.count(where: isLong) < Self.sampleCount {
      size = max(size * 7 / 10, min(2 * size, Self.initialSize))
    } else {
      // A permanently full queue looks like a long path. Drain the queue once to measure the
      // baseline.
      (size, baselineEnd) = (Self.packetSize, now.advanced(by: 2 * PathDelay.period))
    }
  }

  /// Returns the number of bytes by which the window grows per round trip.
  private func growth(backlog: UInt64) -> UInt64 {
    guard let worst = samples.max()?.queueing, samples.count == Self.sampleCount,
      worst < 2 * Self.queueingThreshold
    else {
      // As in CUBIC, grow slowly just below the size that caused loss.
      let isNearLoss = size > overflowSize / 8 * 5 && size < overflowSize
      return max(Self.packetSize / 8, size / 32) / (isNearLoss ? 3 : 1)
    }
    guard worst < Self.queueingThreshold, backlog < Self.backlogLimit / 2 else {
      return Self.packetSize
    }
    return isInSlowStart ? size : max(Self.packetSize, size / 8)
  }
}
