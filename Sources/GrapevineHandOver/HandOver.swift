package import GrapevineCore

/// The state machine that moves a lock ring's keys to and from this member.
///
/// It has no task, clock or mutex, and works with any store. After each input, the caller calls
/// ``nextAction()`` until it returns nil. ``nextDeadline`` says when to call ``advance(to:)``.
/// `+Keys` decides when a key moves, and ``RingView`` decides which member it moves to.
package struct HandOver: Sendable {
  package internal(set) var view: RingView
  let timing: HandOverTiming
  var entries: [LockID: KeyEntry] = [:]
  var counts = KeyCounts()
  var timers = Heap<LockTimer>()
  /// The keys that wait for fewer concurrent acquisitions, and those that wait for fewer loads.
  var backlog: (acquisitions: Queue<LockID>, loads: Queue<LockID>) = (Queue(), Queue())
  var intake: Intake = Intake()
  var announcer: Announcer
  var actions = Queue<HandOverAction>()
  var lastTicketNumber: UInt64 = 0
  var now: Instant
  /// When a timer last fired more than one gossip interval late.
  private(set) var stalledAt = Instant.zero
  private(set) var phase = RingPhase.active
  /// The time from which the store can grant locks.
  private var readyAt: Instant
  /// The end of the startup period.
  ///
  /// Until then, a served key that never had a holder waits for its owner to finish starting.
  private(set) var startupEndsAt = Instant.never
  /// Whether the node has stopped serving some keys, and hasn't requested any key since.
  private var hasStopped = false
  /// In a stop with a time limit: when all keys drain at once, and when they must be unloaded.
  package private(set) var stop: (drainsAt: Instant, unloadsBy: Instant)?
  /// Whether the node accepts no more keys.
  var isWithdrawn: Bool { announcer.header.isWithdrawn }

  package init(
    rules: RingRules,
    timing: HandOverTiming,
    valueSizeLimit: Int,
    readyAt: Instant,
    now: Instant
  ) {
    view = RingView(rules)
    self.timing = timing
    self.readyAt = readyAt
    self.now = now
    var header = RingAnnouncement.Header(rules: rules.fingerprint, isReady: false)
    header.usesMajority = rules.majorityOf != nil
    header.prefersNewest = rules.evenKeyCount == 1
    if rules.loadsKeys { header.shardCount = UInt64(rules.evenKeyCount) }
    announcer = Announcer(header, ringName: rules.prefix, sizeLimit: valueSizeLimit)
    finishInput()
  }
}

enum RingPhase {
  case active
  /// The user has cancelled the node's membership in the ring, and its work is finishing.
  case closing
  case ended
}

/// Running counts of the key entries by state.
struct KeyCounts: Sendable {
  private(set) var held = 0
  private(set) var awaitingUnlock: Int = 0
  private(set) var inDemand = 0
  private(set) var stopped = 0
  private(set) var acquiring = 0
  /// The held keys that aren't loaded.
  private(set) var loading: Int = 0
  /// Those of them whose load has failed.
  private(set) var failing: Int = 0

  mutating func add(_ entry: borrowing KeyEntry, _ factor: Int) {
    if entry.hasLock { held += factor }
    if entry.awaitsUnlock { awaitingUnlock += factor }
    if entry.isInDemand { inDemand += factor }
    if entry.isRecentlyStopped { stopped += factor }
    if entry.acquiringSince != nil { acquiring += factor }
    guard let load = entry.load else { return }
    loading += factor
    if load.hasFailed { failing += factor }
  }
}

// MARK: Inputs from the cluster

extension HandOver {
  /// Applies a new snapshot of the ring's members and their announcements.
  ///
  /// - Complexity: O(members + changed locks), or O(keys) if the members or their roles changed.
  package mutating func update(_ snapshot: RingSnapshot, now: Instant) {
    tick(now)
    let earlier = view.members
    var (keys, locks) = view.update(snapshot, now: self.now)
    followRecoveries(since: earlier)
    switch keys {
    case .all: locks = entries.map(\.key).sorted()
    case .ownedBy(let members):
      let owned = entries.compactMap { lock, entry in
        view.owner(of: entry.key).map(members.contains) == true ? lock : nil
      }
      locks += owned.sorted()
    case .none: break
    }
    for lock in locks { change(lock) { _, _ in } }
    // A successor may never get a lease, and the work should end while this node still has its own.
    if view.isLeaving, snapshot.isLeaseAtRisk, counts.held > 0 {
      changeAll { entry, ring in ring.drain(&entry) }
    }
    announcer.setAudience(
      clusterSize: snapshot.clusterSize,
      acceptsChanges: snapshot.acceptsChanges
    )
    finishInput()
  }

  /// Runs the timers that are due; this is the only call that emits announcements.
  package mutating func advance(to now: Instant) {
    tick(now)
    while let timer = timers.min, timer.dueAt <= self.now {
      _ = timers.popMin()
      guard entries[timer.lock]?.timerAt == timer.dueAt else { continue }
      change(timer.lock) { entry, _ in entry.timerAt = .never }
    }
    finishInput()
    guard phase != .ended, let value = announcer.next(now: self.now) else { return }
    actions.append(.announce(value))
  }
}

// MARK: Inputs from the user

extension HandOver {
  /// Returns the name of another key that is in use and has the same lock ID as `key`.
  package func collision(with key: RingKey) -> String? {
    guard let name = entries[key.lock]?.key.name else { return nil }
    return name.utf8.elementsEqual(key.name.utf8) ? nil : name
  }

  /// Sets whether any caller is waiting for a key; a grant clears the flag.
  package mutating func setAwaited(_ isAwaited: Bool, for key: RingKey, now: Instant) {
    withInput(now) { ring in
      if isAwaited { ring.hasStopped = false }
      ring.insert(key)
      ring.change(key.lock) { entry, _ in
        entry.isAwaited = isAwaited
        if isAwaited { entry.isRecentlyStopped = false }
      }
    }
  }

  /// Starts serving `keys`, so that each is acquired whenever it is assigned to this node.
  package mutating func startServing(_ keys: [RingKey], now: Instant) {
    withInput(now) { ring in
      ring.hasStopped = false
      for key in keys {
        ring.insert(key)
        ring.change(key.lock) { entry, _ in
          entry.serverCount += 1
          (entry.isRecentlyStopped, entry.waitingSince) = (false, nil)
        }
      }
    }
  }

  /// Undoes ``startServing(_:now:)``: each key goes to another member once its work has ended.
  package mutating func stopServing(_ keys: [RingKey], now: Instant) {
    withInput(now) { ring in
      ring.hasStopped = true
      for key in keys {
        ring.change(key.lock) { entry, ring in
          entry.serverCount -= 1
          guard entry.serverCount == 0 else { return }
          entry.isRecentlyStopped = !entry.isAwaited
          if !entry.hasLock { entry.waitingSince = nil }
          ring.drain(&entry)
        }
      }
    }
  }

  /// Stops accepting keys, and releases each lock as soon as its work has ended.
  package mutating func beginClosing(now: Instant) {
    guard phase == .active else { return }
    phase = .closing
    withInput(now) { $0.changeAll { entry, ring in ring.drain(&entry) } }
  }

  /// Makes a stop that begins now fit into `timeout`, even if the next holders load slowly.
  package mutating func limitStop(to timeout: TimeAmount, now: Instant) {
    // The last quarter is for the stop's other steps.
    let end = now.advanced(by: timeout - timeout.quarter)
    stop = (end - min(timing.patience, timeout.half), end)
    withInput(now) { $0.evaluateAll() }
  }

  /// Releases all locks, and stops acquiring new ones.
  package mutating func end(now: Instant) {
    phase = .ended
    withInput(now) { $0.changeAll { entry, ring in ring.release(&entry) } }
  }

  /// Releases a lock immediately.
  package mutating func release(_ ticket: LockTicket, now: Instant) {
    change(ticket, now: now) { entry, ring in ring.release(&entry) }
  }

  /// Cancels a lock's work, and releases the lock when the work has ended.
  package mutating func drain(_ ticket: LockTicket, now: Instant) {
    change(ticket, now: now) { entry, ring in ring.drain(&entry) }
  }

  /// Registers a task that runs under a lock, or returns false if the lock is draining or has
  /// ended.
  package mutating func beginWork(_ ticket: LockTicket) -> Bool {
    guard let entry = entries[ticket.lock], entry.isInUse, entry.ticket == ticket else {
      return false
    }
    entries[ticket.lock]?.work.count += 1
    return true
  }

  /// Keeps a lock for a `lock` call, whose work the ring can't cancel; a grant does so by itself.
  package mutating func setPinned(_ isPinned: Bool, _ ticket: LockTicket, now: Instant) {
    change(ticket, now: now) { entry, _ in entry.work.isPinned = isPinned }
  }

  package mutating func endWork(_ ticket: LockTicket, now: Instant) {
    withInput(now) { ring in
      ring.change(ticket.lock) { entry, ring in
        if entry.ticket == ticket {
          entry.work.count -= 1
        } else if let index = entry.stragglers.firstIndex(where: { $0.ticket == ticket }) {
          entry.stragglers[index].count -= 1
          if entry.stragglers[index].count == 0, entry.stragglers.remove(at: index).isLost {
            ring.actions.append(.reportStop(ticket.lock))
          }
        }
      }
    }
  }
}

// MARK: Inputs from the store

extension HandOver {
  /// Sets the time from which the store can grant locks.
  package mutating func setReady(at time: Instant, now: Instant) {
    withInput(now) { $0.readyAt = time }
  }

  /// Handles the store's report that only other nodes' locks block an acquisition.
  package mutating func handleQueued(_ ticket: LockTicket, now: Instant) {
    change(ticket, now: now) { entry, _ in
      if !entry.hasLock { entry.stage = .acquiring(ticket, isQueued: true) }
    }
  }

  package mutating func handleAcquired(
    _ ticket: LockTicket,
    key: String,
    epoch: UInt64,
    now: Instant
  ) {
    guard entries[ticket.lock]?.ticket == ticket else {
      return actions.append(.release(ticket, key: key, epoch: epoch))
    }
    change(ticket, now: now) { entry, ring in
      entry.stage = .held(ticket, epoch: epoch)
      entry.work.isPinned = entry.isAwaited
      (entry.isAwaited, entry.hasHadHolder, entry.waitingSince) = (false, true, nil)
      entry.load = ring.makeLoad()
      if entry.load == nil { ring.intake.recordSuccess() }
      ring.actions.append(.grant(ticket, key: key, epoch: epoch))
    }
  }

  /// Handles the store's report that it no longer guarantees a lock, or has abandoned an
  /// acquisition.
  package mutating func handleLost(_ ticket: LockTicket, now: Instant) {
    change(ticket, now: now) { entry, ring in
      ring.actions.append(entry.hasLock ? .revoke(ticket) : .cancelAcquisition(ticket))
      ring.endLock(&entry)
    }
    guard let index = entries[ticket.lock]?.stragglers.firstIndex(where: { $0.ticket == ticket })
    else { return actions.append(.reportStop(ticket.lock)) }
    entries[ticket.lock]?.stragglers[index].isLost = true
  }
}

// MARK: Outputs

extension HandOver {
  package mutating func nextAction() -> HandOverAction? { actions.next() }

  package var nextDeadline: Instant {
    let deadline = min(timers.min?.dueAt ?? .never, readyAt > now ? readyAt : .never)
    return phase == .ended ? timers.min?.dueAt ?? .never : min(deadline, announcer.nextDue)
  }

  /// Returns the announcement with which the node joins the ring.
  package mutating func firstAnnouncement() -> [UInt8] { announcer.encodeFull() }

  /// The keys that the node holds, serves or waits for, in no particular order.
  package var keysInUse: [RingKey] { entries.map(\.value.key) }

  /// Returns whether a ticket belongs to the key's current acquisition or lock.
  package func isCurrent(_ ticket: LockTicket) -> Bool { entries[ticket.lock]?.ticket == ticket }

  /// Returns whether work is still running under a lock that has ended.
  package func hasRunningWork(_ ticket: LockTicket) -> Bool {
    entries[ticket.lock]?.stragglers.contains { $0.ticket == ticket } == true
  }

  /// Whether the node is about to leave and holds only locks that wait for an `unlock`.
  package var hasHandedOver: Bool { counts.held == counts.awaitingUnlock && view.isLeaving }

  /// Returns another member that holds `key`, according to the latest announcements.
  package mutating func otherHolder(of key: RingKey) -> RingMember? {
    view.otherHolder(of: key).map { view.members[$0] }
  }
}

// MARK: Bookkeeping

extension HandOver {
  private mutating func tick(_ time: Instant) {
    if time.since(timers.min?.dueAt ?? .never) > timing.gossipInterval { stalledAt = time }
    now = max(now, time)
  }

  private mutating func withInput(_ time: Instant, _ body: (inout Self) -> Void) {
    tick(time)
    body(&self)
    finishInput()
  }

  private mutating func insert(_ key: RingKey) {
    if entries[key.lock] == nil { entries[key.lock] = KeyEntry(key) }
  }

  /// Modifies a key's entry, unless the ticket is stale.
  mutating func change(
    _ ticket: LockTicket,
    now: Instant,
    _ body: (inout KeyEntry, inout Self) -> Void
  ) {
    withInput(now) { if $0.isCurrent(ticket) { $0.change(ticket.lock, body) } }
  }

  mutating func changeAll(_ body: (inout KeyEntry, inout Self) -> Void) {
    for lock in entries.map(\.key).sorted() { change(lock, body) }
  }

  private mutating func evaluateAll() { changeAll { _, _ in } }

  /// Starts backlogged acquisitions and updates the announcement header, after any input.
  private mutating func finishInput() {
    if intake.takePauseChange() { evaluateAll() }
    while counts.acquiring < Self.acquisitionLimit, let lock = backlog.acquisitions.next() {
      change(lock) { entry, _ in entry.isInBacklog.acquisitions = false }
    }
    while hasRoomToLoad, let lock = backlog.loads.next() {
      change(lock) { entry, _ in entry.isInBacklog.loads = false }
    }
    // A node that has stopped serving entirely announces that once, instead of declining each key.
    if isWithdrawn != (phase != .active || (hasStopped && counts.inDemand == 0)) {
      announcer.header.isWithdrawn.toggle()
      announcer.needsPlace = true
      if counts.stopped > 0 { evaluateAll() }
    }
    let canGrant = readyAt <= now
    if canGrant, startupEndsAt == .never {
      startupEndsAt = now.advanced(by: timing.startupGrace)
      evaluateAll()
    }
    var header = announcer.header
    if announcer.needsPlace, view.rules.evenKeyCount > 0 {
      header.place = view.lastPlace
      announcer.needsPlace = counts.held == 0 && view.members.allSatisfy(\.isSelf)
    }
    if intake.loadedAt != nil { header.loadSeconds = intake.longestLoad / .seconds(1) + 1 }
    header.loadChanges = intake.changeCount
    header.isReady =
      canGrant && !isWithdrawn && (view.listsDeclinedKeys || announcer.declinedCount == 0)
    announcer.header = header
  }
}
