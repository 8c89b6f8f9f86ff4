/// The congestion control of a node's messages: a ``Path`` to each peer, and one that all share.
///
/// The shared path makes the node one flow on its own link, however many peers it has. Any peer's
/// answer makes room on it, so a slow peer fills only its own path.
struct Paths: Sendable {
  /// A member, or nil for the shared path.
  typealias Key = MemberKey?

  private struct Timer: Comparable {
    let dueAt: Instant
    let key: Key

    static func < (first: Timer, second: Timer) -> Bool {
      (first.dueAt, first.key?.rawValue ?? 0) < (second.dueAt, second.key?.rawValue ?? 0)
    }
  }

  private var paths: [Key: Path] = [:]
  /// When a path with waiting channels is looked at next; other timers for it are skipped.
  private var dueTimes: [Key: Instant] = [:]
  /// The turn on the shared path that is being served.
  private var sharedTurn: Path.Turn?
  private var timers = Heap<Timer>()
  /// The average over all members that keep up.
  private var roundTrip: UInt64 = 0
  /// The link counts as full for a while, since its queue drains after each loss.
  private var linkFullUntil = Instant.zero
  private(set) var lastPoll = Instant.zero

  var nextDue: Instant { timers.least?.dueAt ?? .never }
  /// The time between two polls, in which a push passes through a tree.
  var pause: UInt64 { max(25_000_000, 2 * roundTrip) }

  subscript(key: Key) -> Path {
    _read { yield paths[key, default: Path()] }
    _modify { yield &paths[key, default: Path()] }
  }

  mutating func forget(_ key: MemberKey) { (paths[key], dueTimes[key]) = (nil, nil) }

  /// The clock for a poll: no two have the same, so an answer names its poll.
  mutating func nextPoll(at now: Instant) -> Instant {
    lastPoll = max(now, lastPoll.advanced(by: 1))
    return lastPoll
  }

  /// Says that a member hasn't answered for so long that it says nothing about this node's link.
  func isSilent(_ member: MemberKey, at now: Instant) -> Bool {
    self[member].silence(at: now) > 4 * pause
  }

  /// Says that packets to all members wait in a queue, which is then on this node's own link.
  func isLinkFull(at now: Instant) -> Bool { now < linkFullUntil }

  /// On a full link all round trips are long, so the member's must be twice the average.
  func hasOwnQueue(_ member: MemberKey, at now: Instant) -> Bool {
    self[member].window.wasLastDelayed && !self[nil].window.seesQueue
      && (!isLinkFull(at: now) || self[member].delay.average ?? 0 > 2 * roundTrip)
  }

  func needsPoll(to member: MemberKey) -> Bool {
    self[member].window.needsPoll || self[nil].window.needsPoll
  }

  /// Says whether a channel may send now, to a member or to all; if not, it gets a turn later.
  mutating func admit(_ id: ChannelID, to member: MemberKey?, at now: Instant) -> Bool {
    var key = member
    if let member, self[member].isOpen(at: now) {
      guard !isSilent(member, at: now) else { return true }
      key = nil
    }
    let turn = Path.Turn(channel: id, member: member)
    // A member's answer makes room, which would always go to that member again.
    let isNext = turn == sharedTurn || !self[nil].hasWaiters
    guard key != nil || !isNext || !self[nil].isOpen(at: now) else { return true }
    self[key].enqueue(turn)
    schedule(key, at: now)
    return false
  }

  /// The next channel that has waited, and may send now.
  mutating func nextTurn(at now: Instant) -> Path.Turn? {
    sharedTurn = nil
    while nextDue <= now, let timer = timers.least {
      let isCurrent = dueTimes[timer.key] == timer.dueAt
      if isCurrent, self[timer.key].isOpen(at: now), let turn = self[timer.key].dequeue() {
        if timer.key == nil { sharedTurn = turn }
        return turn
      }
      _ = timers.removeLeast()
      guard isCurrent else { continue }
      dueTimes[timer.key] = nil
      schedule(timer.key, at: now)
    }
    return nil
  }

  /// Records packets to a member, or the copies of a broadcast.
  mutating func recordPackets(
    _ count: Int,
    ofSize size: Int,
    to member: MemberKey?,
    at now: Instant
  ) {
    if let member {
      self[member].recordPackets(count, ofSize: size, at: now)
      guard !isSilent(member, at: now) else { return }
    }
    self[nil].recordPackets(count, ofSize: size, at: now)
  }

  /// Records a poll; returns the member's unanswered rounds if it begins a new round.
  mutating func recordPoll(_ clock: Instant, to member: MemberKey) -> Int? {
    let roundTime = max(pause, 2 * (self[member].delay.average ?? 0))
    if !isSilent(member, at: clock) { self[nil].recordPoll(clock, roundTime: roundTime) }
    return self[member].recordPoll(clock, roundTime: roundTime)
  }

  /// Handles a member's answer to a poll; the delay of a detached one is its own.
  mutating func handleAnswer(
    to poll: Instant,
    from peer: Courier.Peer,
    isDetached: Bool,
    _ node: inout LocalNode
  ) {
    let now = node.clock
    self[peer.key].recordAnswer()
    // A stream has its own congestion control, and its own queue.
    let time = peer.route == .stream ? nil : min(now.since(poll), node.patience)
    let sample = time.map { self[peer.key].delay.add($0, at: now) }
    self[peer.key].window.handleAnswer(to: poll, sample, at: now)
    let isFirst = self[nil].window.handleAnswer(to: poll, isDetached ? nil : sample, at: now)
    self[nil].recordAnswer()
    if self[nil].window.seesQueue { linkFullUntil = now + .milliseconds(300) }
    for key in [peer.key, nil] { schedule(key, at: now) }
    guard let time, !isDetached else { return }
    if isFirst { self[nil].delay.add(time, at: now) }
    // One member that was paused must not slow the repairs of all.
    roundTrip = (7 * roundTrip + min(time, pause)) / 8
  }

  /// Handles an answer that doesn't name its poll: it may be to any that the member owes.
  mutating func handleStartRequest(from member: MemberKey, at now: Instant) {
    let oldest = self[member].window.oldestPoll ?? .zero
    for (key, poll) in [(member, lastPoll), (nil, oldest)] {
      self[key].recordAnswer()
      self[key].window.handleAnswer(to: poll, nil, at: now)
      schedule(key, at: now)
    }
  }

  mutating func handleLoss(on key: Key, at now: Instant) {
    // A poll asks for what was sent up to two pauses before it.
    let time = 2 * pause + (self[key].delay.average ?? 0)
    self[key].window.handleLoss(at: now, recoveryTime: time)
    schedule(key, at: now)
  }

  private mutating func schedule(_ key: Key, at now: Instant) {
    guard self[key].hasWaiters else { return }
    let dueAt = self[key].isOpen(at: now) ? now : self[key].retryAt
    guard dueAt < dueTimes[key] ?? .never else { return }
    dueTimes[key] = dueAt
    timers.insert(Timer(dueAt: dueAt, key: key))
  }
}
