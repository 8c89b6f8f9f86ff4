/// Decides which channel may send next, using a congestion window per peer and a shared window.
///
/// The shared ``Path`` makes the node behave as a single flow on its own link, regardless of the
/// number of peers. A reply from any peer frees shared capacity, so a slow peer fills only its own
/// path.
struct Paths: Sendable {
  private struct Timer: Comparable {
    let dueAt: Instant
    let key: Destination

    static func < (first: Timer, second: Timer) -> Bool {
      (first.dueAt, first.key.member?.rawValue ?? 0)
        < (second.dueAt, second.key.member?.rawValue ?? 0)
    }
  }

  private var paths: [Destination: Path] = [:]
  /// When to next check each path that has waiting channels.
  ///
  /// An entry in `timers` is stale if its time doesn't match.
  private var dueTimes: [Destination: Instant] = [:]
  /// The waiter that was just dequeued from the shared path, and needn't queue there again.
  private var activeSharedWaiter: Path.Waiter?
  private var timers = Heap<Timer>()
  /// The average round-trip time of all members that aren't lagging.
  private var roundTrip = TimeAmount.zero
  private var hasMeasuredRoundTrip = false
  /// The time until which the link counts as full.
  ///
  /// The state is sticky because the link's queue drains briefly after each loss.
  private var linkFullUntil = Instant.zero
  private(set) var lastPoll = Instant.zero

  var nextDue: Instant { timers.min?.dueAt ?? .never }
  /// The time between two polls, which is long enough for a push to traverse a tree.
  var pollInterval: TimeAmount { max(.milliseconds(25), 2 * roundTrip) }
  /// The time that a push can lose against a direct packet, in a tree of up to four hops.
  var treeTime: TimeAmount { roundTrip + roundTrip.half }

  /// The path to a member, or the shared path for `.everyone`.
  subscript(key: Destination) -> Path {
    _read { yield paths[key, default: Path()] }
    _modify { yield &paths[key, default: Path()] }
  }

  subscript(member: MemberKey) -> Path {
    _read { yield self[.member(member)] }
    _modify { yield &self[.member(member)] }
  }

  mutating func forget(_ key: MemberKey) {
    (paths[.member(key)], dueTimes[.member(key)]) = (nil, nil)
    paths.releaseSpareCapacity()
    dueTimes.releaseSpareCapacity()
  }

  /// Uses the round trip of the failure detector's pings until a member has answered a poll.
  mutating func assumeRoundTrip(_ node: inout LocalNode) {
    if !hasMeasuredRoundTrip { roundTrip = min(node.roundTrip, node.interval) }
  }

  /// Returns a unique timestamp for a poll, so that a reply identifies the poll that it answers.
  mutating func nextPollTimestamp(at now: Instant) -> Instant {
    lastPoll = max(now, lastPoll.advanced(by: .nanoseconds(1)))
    return lastPoll
  }

  /// Returns whether a member has been silent for so long that it is excluded from the shared path.
  func isSilent(_ member: MemberKey, at now: Instant) -> Bool {
    self[member].silenceDuration(at: now) > 4 * pollInterval
  }

  /// Returns whether packets to all members are queueing, which means this node's own link is full.
  func isLinkFull(at now: Instant) -> Bool { now < linkFullUntil }

  /// Returns whether a member's replies are delayed by a queue that other members don't share.
  ///
  /// On a full link every round trip is long, so the member's round trip must also exceed twice the
  /// average.
  func hasOwnQueue(_ member: MemberKey, at now: Instant) -> Bool {
    self[member].window.isLastSampleDelayed && !self[.everyone].window.isQueueing
      && (!isLinkFull(at: now) || self[member].delay.average ?? .zero > 2 * roundTrip)
  }

  func needsPoll(to member: MemberKey) -> Bool {
    self[member].window.needsPoll || self[.everyone].window.needsPoll
  }

  /// Returns whether a channel may send to `destination` now.
  ///
  /// A channel that may not send is queued until the path has capacity.
  mutating func admit(_ id: ChannelID, to destination: Destination, at now: Instant) -> Bool {
    var key = destination
    if case .member(let member) = destination, self[member].canSend(at: now) {
      guard !isSilent(member, at: now) else { return true }
      key = .everyone
    }
    let waiter = Path.Waiter(channel: id, destination: destination)
    // Serve waiters first, or the capacity that a member's reply frees would always go back to that
    // member.
    let isNext = waiter == activeSharedWaiter || !self[.everyone].hasWaiters
    guard key != .everyone || !isNext || !self[.everyone].canSend(at: now) else { return true }
    self[key].enqueue(waiter)
    schedule(key, at: now)
    return false
  }

  /// Dequeues the next waiting channel that may send now.
  mutating func nextWaiter(at now: Instant) -> Path.Waiter? {
    activeSharedWaiter = nil
    while nextDue <= now, let timer = timers.min {
      let isCurrent = dueTimes[timer.key] == timer.dueAt
      if isCurrent, self[timer.key].canSend(at: now), let waiter = self[timer.key].dequeue() {
        if timer.key == .everyone { activeSharedWaiter = waiter }
        return waiter
      }
      _ = timers.popMin()
      guard isCurrent else { continue }
      dueTimes[timer.key] = nil
      schedule(timer.key, at: now)
    }
    return nil
  }

  /// Records packets sent to a member, or the copies of a broadcast.
  mutating func recordPackets(
    _ count: Int,
    ofSize size: Int,
    to destination: Destination,
    at now: Instant
  ) {
    if case .member(let member) = destination {
      self[member].recordPackets(count, ofSize: size, at: now)
      guard !isSilent(member, at: now) else { return }
    }
    self[.everyone].recordPackets(count, ofSize: size, at: now)
  }

  /// Records a poll, and returns the number of unanswered rounds, or nil unless a new round starts.
  mutating func recordPoll(_ clock: Instant, to member: MemberKey) -> Int? {
    let roundTime = max(pollInterval, 2 * (self[member].delay.average ?? .zero))
    if !isSilent(member, at: clock) { self[.everyone].recordPoll(clock, roundTime: roundTime) }
    return self[member].recordPoll(clock, roundTime: roundTime)
  }

  /// Handles a member's reply to a poll.
  ///
  /// The delay of a lagging member doesn't affect the shared path.
  mutating func handleReply(
    to poll: Instant,
    from peer: Courier.Peer,
    isLagging: Bool,
    _ node: inout LocalNode
  ) {
    let now = node.clock
    self[peer.key].recordReply()
    // Take no delay sample from a stream, which has its own congestion control and queue.
    let time = peer.route == .stream ? nil : min(now.since(poll), node.responseTimeout)
    let sample = time.map { self[peer.key].delay.add($0, at: now) }
    self[peer.key].window.handleReply(to: poll, sample, at: now)
    let isFirst = self[.everyone].window.handleReply(to: poll, isLagging ? nil : sample, at: now)
    self[.everyone].recordReply()
    if self[.everyone].window.isQueueing { linkFullUntil = now + .milliseconds(300) }
    for key in [Destination.member(peer.key), .everyone] { schedule(key, at: now) }
    guard let time, !isLagging else { return }
    if isFirst { self[.everyone].delay.add(time, at: now) }
    // Cap the sample, so that one paused member doesn't slow down the repairs for all members.
    roundTrip = hasMeasuredRoundTrip ? (7 * roundTrip + min(time, pollInterval)) / 8 : time
    hasMeasuredRoundTrip = true
  }

  /// Handles a start request, which may be the reply to any of the member's outstanding polls.
  mutating func handleStartRequest(from member: MemberKey, at now: Instant) {
    let oldest = self[member].window.oldestPoll ?? .zero
    for (key, poll) in [(Destination.member(member), lastPoll), (.everyone, oldest)] {
      self[key].recordReply()
      self[key].window.handleReply(to: poll, nil, at: now)
      schedule(key, at: now)
    }
  }

  mutating func handleLoss(on key: Destination, at now: Instant) {
    // A poll asks about bytes that were sent up to two poll intervals earlier.
    let time = 2 * pollInterval + (self[key].delay.average ?? .zero)
    self[key].window.handleLoss(at: now, recoveryTime: time)
    schedule(key, at: now)
  }

  private mutating func schedule(_ key: Destination, at now: Instant) {
    guard self[key].hasWaiters else { return }
    let dueAt = self[key].canSend(at: now) ? now : self[key].retryAt
    guard dueAt < dueTimes[key] ?? .never else { return }
    dueTimes[key] = dueAt
    timers.insert(Timer(dueAt: dueAt, key: key))
  }
}
