import GrapevineCore

// Decides when a key moves: when this node acquires its lock, and when it drains and releases it.
// `evaluate` applies these rules after every change to the key's entry.
extension HandOver {
  /// The number of members that take turns trying to acquire an abandoned key.
  ///
  /// All other members wait much longer.
  private static let staggeredMemberLimit = 8
  /// The maximum number of keys that a node acquires concurrently.
  ///
  /// Additional acquisitions would only delay each other while their keys have no holder. A slow
  /// acquisition stops counting against the limit after ``acquisitionPeriod``.
  static let acquisitionLimit = 1_024

  mutating func change(_ lock: LockID, _ body: (inout KeyEntry, inout Self) -> Void) {
    guard var entry = entries.removeValue(forKey: lock) else { return }
    counts.add(entry, -1)
    body(&entry, &self)
    var alarm = Alarm(now: now)
    let state = evaluate(&entry, &alarm)
    if let since = entry.acquiringSince,
      entry.hasLock || entry.ticket == nil
        || alarm.hasPassed(since.advanced(by: acquisitionPeriod))
    {
      entry.acquiringSince = nil
    }
    announcer.setState(of: lock, to: state)
    guard !entry.isUnused else { return }
    if alarm.dueAt < entry.timerAt {
      entry.timerAt = alarm.dueAt
      timers.insert(LockTimer(dueAt: alarm.dueAt, lock: lock))
    }
    counts.add(entry, 1)
    entries[lock] = entry
  }

  /// Advances a key's state as far as possible, and returns the state to announce for it.
  private mutating func evaluate(_ entry: inout KeyEntry, _ alarm: inout Alarm) -> ListedLock.State
  {
    checkLoad(&entry, &alarm)
    if entry.isInUse, mustHandOver(&entry, &alarm) { drain(&entry) }
    checkDrain(&entry, &alarm)
    let isStuck = checkStragglers(&entry, &alarm)
    guard !entry.hasLock else { return .held }
    recordHolder(of: &entry)

    if entry.isRecentlyStopped, hasWaited(timing.takeoverTimeout, &entry, &alarm) {
      (entry.isRecentlyStopped, entry.waitingSince) = (false, nil)
    }
    let wantsLock = phase != .ended && entry.isWanted && shouldAcquire(&entry, &alarm)
    let isResting =
      entry.serverCount > 0 && !entry.isAwaited
      && !alarm.hasPassed(max(entry.rest.declinesUntil, intake.pausedUntil))
    switch entry.stage {
    case .idle where wantsLock && isResting:
      // A key that comes back although this node has declined it has no other taker.
      if view.isDeclinedHere(entry.key), alarm.hasPassed(entry.rest.retryAt) { acquire(&entry) }
    case .idle where wantsLock: acquire(&entry)
    case .acquiring(let ticket, _) where !wantsLock:
      entry.stage = .idle
      actions.append(.cancelAcquisition(ticket))
    case .acquiring(_, isQueued: true): return .queued
    case .idle, .acquiring, .held, .draining: break
    }
    let declines = (isStuck && !entry.isAwaited) || (entry.isRecentlyStopped && !isWithdrawn)
    return declines || isResting ? .declined : .unlisted
  }

  private mutating func acquire(_ entry: inout KeyEntry) {
    guard counts.acquiring < Self.acquisitionLimit else {
      if !entry.isInBacklog.acquisitions { backlog.acquisitions.append(entry.key.lock) }
      return entry.isInBacklog.acquisitions = true
    }
    if counts.acquiring + counts.loading == 0, backlog.loads.isEmpty { intake.restart() }
    // A key without a holder serves nobody, so it gains nothing from waiting.
    guard !view.rules.loadsKeys || hasRoomToLoad || view.otherHolder(of: entry.key) == nil else {
      if !entry.isInBacklog.loads { backlog.loads.append(entry.key.lock) }
      return entry.isInBacklog.loads = true
    }
    entry.acquiringSince = now
    lastTicketNumber += 1
    let ticket = LockTicket(lock: entry.key.lock, number: lastTicketNumber)
    entry.stage = .acquiring(ticket, isQueued: false)
    actions.append(.acquire(ticket, key: entry.key.name))
  }

  /// Returns whether this node must give up a key that it holds.
  ///
  /// The node gives up the key once the designated holder is queued for it, or once the wait for
  /// that member has timed out.
  private mutating func mustHandOver(_ entry: inout KeyEntry, _ alarm: inout Alarm) -> Bool {
    let designated = view.designatedHolder(of: entry.key, isHeld: true, waitsForStart: false)
    guard designated != view.ownIndex else {
      entry.waitingSince = nil
      return false
    }
    // The next holder would begin the load anew, and could not know how long it takes.
    guard entry.load?.hasFailed != false || view.isLeaving else { return false }
    if view.isLeaving, alarm.hasPassed(stop?.drainsAt ?? .never) { return true }
    guard !view.isHandOverDue(entry.key, to: designated), let designated else { return true }
    // Without a placement, a lock acquired with `lock` rather than `serve` goes to its owner even
    // if the owner never requests it.
    let goesToOwner =
      view.rules.placement == nil && entry.serverCount == 0
      && view.members[designated].header?.isReady == true
    // Normally the store decides between two holders long before the timeout.
    let hasSuccessor = view.directory.holder(of: entry.key.lock) == designated
    guard goesToOwner || hasSuccessor || view.isLeaving else {
      entry.waitingSince = nil
      return false
    }
    guard hasWaited(timing.takeoverTimeout, &entry, &alarm) else { return false }
    // A member that takes its keys one by one gets a drain period more.
    guard view.rules.loadsKeys, let gainAt = view.lastBulkGain(of: designated) else { return true }
    return alarm.hasPassed(gainAt.advanced(by: timing.takeoverTimeout))
      || hasWaited(timing.takeoverTimeout + timing.patience, &entry, &alarm)
  }

  /// Returns whether this node should acquire a key.
  ///
  /// That is the case if this node is the designated holder, or if the key is abandoned.
  private mutating func shouldAcquire(_ entry: inout KeyEntry, _ alarm: inout Alarm) -> Bool {
    entry.hasHadHolder = entry.hasHadHolder || view.directory.holder(of: entry.key.lock) != nil
    let startupEnd = max(startupEndsAt, stalledAt.advanced(by: timing.startupGrace))
    let waitsForStart =
      isBeingHandedOver(&entry, &alarm)
      || entry.serverCount > 0 && !entry.hasHadHolder && !alarm.hasPassed(startupEnd)
    let designated = view.designatedHolder(
      of: entry.key,
      isHeld: false,
      waitsForStart: waitsForStart
    )
    guard designated != view.ownIndex, entry.serverCount > 0,
      view.isAbandoned(entry.key, by: designated)
    else {
      entry.waitingSince = nil
      return designated == view.ownIndex && view.mayAcquire
    }
    // Restart the wait if the designated holder is still working through a backlog, or if this node
    // stalled and may have missed that member's announcements.
    let busyAt = max(stalledAt, designated.flatMap { view.lastBulkGain(of: $0) } ?? .zero)
    entry.waitingSince = max(entry.waitingSince ?? now, busyAt)
    // A key that all members decline goes to its owner, whose earlier work on it may be stuck.
    let isDeclined = view.rules.loadsKeys && designated.map { view.declines(entry.key, $0) } == true
    let patience = isDeclined ? timing.gossipInterval : timing.takeoverTimeout
    guard hasWaited(patience, &entry, &alarm) else { return false }
    let rank = view.rank(for: entry.key, limit: Self.staggeredMemberLimit)
    let delay =
      rank < Self.staggeredMemberLimit ? rank * timing.gossipInterval : 5 * timing.takeoverTimeout
    return hasWaited(patience + delay, &entry, &alarm)
  }

  /// Returns whether a leaving holder has only just released a key.
  ///
  /// That holder has probably seen the owner ask for the key, even if this node still sees the
  /// owner starting.
  private func isBeingHandedOver(_ entry: inout KeyEntry, _ alarm: inout Alarm) -> Bool {
    if let holder = view.directory.holder(of: entry.key.lock) {
      entry.handedOverAt = view.members[holder].isLeaving ? .never : nil
      return false
    }
    guard let time = entry.handedOverAt.map({ min($0, now) }) else { return false }
    entry.handedOverAt = time
    return !alarm.hasPassed(time.advanced(by: timing.gossipInterval))
  }

  private func hasWaited(_ time: TimeAmount, _ entry: inout KeyEntry, _ alarm: inout Alarm) -> Bool
  {
    let since = entry.waitingSince ?? now
    entry.waitingSince = since
    return alarm.hasPassed(since.advanced(by: time))
  }

  /// Reports work that has outlasted the drain period, and returns whether any work is stuck.
  private mutating func checkStragglers(_ entry: inout KeyEntry, _ alarm: inout Alarm) -> Bool {
    var isStuck = false
    for (index, work) in entry.stragglers.enumerated() {
      if alarm.hasPassed(work.cancelledAt.advanced(by: timing.stuckThreshold)) { isStuck = true }
      guard !work.isReported,
        alarm.hasPassed(work.cancelledAt.advanced(by: timing.overrunThreshold))
      else {
        continue
      }
      entry.stragglers[index].isReported = true
      actions.append(.reportOverrun(work.ticket, key: entry.key.name))
    }
    return isStuck
  }
}

// MARK: Draining and releasing

extension HandOver {
  /// Cancels the work under a held lock, and keeps the lock until that work has ended.
  mutating func drain(_ entry: inout KeyEntry) {
    guard case .held(let ticket, let epoch) = entry.stage else { return }
    guard timing.drain > .zero, entry.hasWork else { return release(&entry) }
    entry.stage = .draining(ticket, epoch: epoch, since: now, isReported: false)
    actions.append(.drain(ticket))
  }

  /// Releases a draining lock whose work or drain period has ended, or reports that it is late.
  private mutating func checkDrain(_ entry: inout KeyEntry, _ alarm: inout Alarm) {
    guard case .draining(let ticket, let epoch, let since, let isReported) = entry.stage else {
      return
    }
    guard entry.hasWork else { return release(&entry) }
    guard alarm.hasPassed(since.advanced(by: timing.patience)) else { return }
    // A load that is given up loses nothing.
    guard timing.drain == .max, entry.load == nil else { return release(&entry) }
    if !isReported { actions.append(.reportDelay(ticket, key: entry.key.name)) }
    entry.stage = .draining(ticket, epoch: epoch, since: since, isReported: true)
  }

  mutating func release(_ entry: inout KeyEntry) {
    switch entry.stage {
    case .held(let ticket, let epoch), .draining(let ticket, let epoch, _, _):
      actions.append(.release(ticket, key: entry.key.name, epoch: epoch))
      endLock(&entry)
    case .idle, .acquiring: break
    }
  }

  func endLock(_ entry: inout KeyEntry) {
    if let ticket = entry.ticket, case let count = entry.work.count, count > 0 {
      var cancelledAt = now
      if case .draining(_, _, let since, _) = entry.stage { cancelledAt = since }
      entry.stragglers.append(.init(ticket: ticket, count: count, cancelledAt: cancelledAt))
    }
    if entry.hasLock { entry.formerHolder = nil }
    (entry.stage, entry.work, entry.waitingSince, entry.load) = (.idle, (0, false), nil, nil)
  }
}
