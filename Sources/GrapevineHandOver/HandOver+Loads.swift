package import GrapevineCore

// Follows the loads of a ring whose keys are useless until they are loaded. A member gives back a
// key that it can't load, provided that another member might do better.
extension HandOver {
  package mutating func handleLoaded(_ ticket: LockTicket, now: Instant) {
    change(ticket, now: now) { entry, ring in
      guard let load = entry.load.take() else { return }
      let time = ring.now.since(load.startedAt)
      ring.intake.recordLoad(taking: time, concurrency: load.concurrency, now: ring.now)
      ring.intake.recordSuccess()
      ring.intake.setFailing(false)
    }
  }

  /// Handles an error of an acquisition or a load; the work keeps trying while it has the lock.
  package mutating func handleFailure(_ ticket: LockTicket, now: Instant) {
    change(ticket, now: now) { entry, ring in
      entry.load?.hasFailed = true
      guard !entry.hasLock else { return ring.intake.setFailing(true) }
      ring.decline(&entry, hang: .zero)
      entry.stage = .idle
      entry.rest.retryAt = ring.now.advanced(
        by: min(ring.intake.pause, ring.timing.takeoverTimeout)
      )
    }
  }

  /// Whether the member has a loaded key, has succeeded at its last load, or has none to load.
  package var canServe: Bool {
    guard view.rules.loadsKeys, counts.held == counts.loading else { return true }
    let isProven = intake.loadedAt != nil && intake.pause == .zero && counts.failing == 0
    return isProven || counts.held == 0 && now >= intake.pausedUntil && !view.ownsEvenKeys
  }

  /// Reports a load that makes no progress, and gives back or retries a key that doesn't load.
  mutating func checkLoad(_ entry: inout KeyEntry, _ alarm: inout Alarm) {
    guard let load = entry.load else { return }
    guard !load.hasFailed else {
      guard view.hasOtherTaker(of: entry.key, isProven: false) else { return }
      decline(&entry, hang: .zero)
      return release(&entry)
    }
    if let former = entry.formerHolder {
      // The key may have grown, so a holder that is gone counts only against its replacement.
      let isReplacement = former.isLeaving && intake.loadedAt == nil
      let member = view.directory.index(of: former.id).map { view.members[$0] }
      if member?.failsToLoad ?? !isReplacement { entry.formerHolder = nil }
    }
    // Loads may wait for each other, so any load that finishes is progress for all.
    let start = max(load.startedAt, intake.loadedAt ?? .zero, stalledAt)
    guard alarm.hasPassed(start.advanced(by: timing.takeoverTimeout)) else { return }
    if !load.isReported { actions.append(.reportStuckLoad(key: entry.key.name)) }
    entry.load?.isReported = true
    guard let generousLimit = timing.loadLimit else { return }
    let hasTaker = view.hasOtherTaker(of: entry.key, isProven: true)
    let knownTime = hasTaker ? entry.formerHolder?.longestLoad : nil
    let usualLimit = knownTime.map { 4 * $0 } ?? generousLimit
    guard alarm.hasPassed(start.advanced(by: usualLimit)) else { return }
    let limit = max(load.timeLimit, usualLimit)
    guard alarm.hasPassed(start.advanced(by: limit)) else {
      // More keys would probably hang too.
      if knownTime != nil { intake.pause(until: start.advanced(by: limit), now: now) }
      return
    }
    intake.recordHang(limit)
    intake.setFailing(true)
    if hasTaker { decline(&entry, hang: limit) }
    release(&entry)
  }

  /// Remembers how fast another holder loads, since it may be gone when this node needs to know.
  func recordHolder(of entry: inout KeyEntry) {
    guard view.rules.loadsKeys, let index = view.directory.holder(of: entry.key.lock),
      index != view.ownIndex, case let holder = view.members[index]
    else { return }
    entry.formerHolder = holder.longestLoad > .zero ? holder : nil
  }

  /// Ends a pause if another member's loads work again, because the storage may be back.
  mutating func followRecoveries(since earlier: [RingMember]) {
    guard view.rules.loadsKeys, now < intake.pausedUntil else { return }
    let hasRecovery = earlier.contains { old in
      !old.isSelf
        && view.directory.index(of: old.id).map { view.members[$0].hasRecovered(since: old) }
          == true
    }
    guard hasRecovery else { return }
    intake.endPause(now: now)
    let end = now.advanced(by: Intake.pauses.lowerBound)
    changeAll { entry, _ in entry.rest.declinesUntil = min(entry.rest.declinesUntil, end) }
  }

  /// Returns the load of a key that has just been granted, if the ring has loads.
  func makeLoad() -> KeyEntry.Load? {
    // The limit doubles, so that a load that is merely slow succeeds in the end.
    let limit = max(timing.patience, timing.takeoverTimeout, 2 * intake.longestHang)
    let load = KeyEntry.Load(startedAt: now, timeLimit: limit, concurrency: counts.loading + 1)
    return view.rules.loadsKeys ? load : nil
  }

  /// Whether the member may take another key away from its holder.
  var hasRoomToLoad: Bool { counts.acquiring + counts.loading - counts.failing < intake.window }

  /// How long an acquisition holds back others.
  ///
  /// Keys that drain slowly can arrive together, which matters the more the slower they load.
  var acquisitionPeriod: TimeAmount {
    guard view.rules.loadsKeys else { return timing.gossipInterval }
    let load = intake.loadedAt == nil ? timing.gossipInterval : intake.longestLoad
    return max(timing.gossipInterval, min(4 * load, timing.takeoverTimeout))
  }

  private mutating func decline(_ entry: inout KeyEntry, hang: TimeAmount) {
    intake.recordFailure(hang: hang, now: now)
    // The key itself may be at fault, so the other keys are tried first.
    entry.rest.declinesUntil = intake.pausedUntil.advanced(by: Intake.pauses.lowerBound)
  }
}
