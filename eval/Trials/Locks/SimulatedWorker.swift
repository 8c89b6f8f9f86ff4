import GrapevineSimulation
import GrapevineCore
import GrapevineHandOver

/// A simulated process that serves a lock ring's keys.
///
/// The worker drives a `HandOver`, and uses the node's engine as the lock store. To model the tasks
/// of a real ring, every step takes a short, random time.
final class SimulatedWorker {
  /// The work that runs under one lock.
  struct Work {
    let ticket: LockTicket
    let epoch: LockEpoch
    var hasLock = true
    /// When the worker learned that the engine had taken the lock away.
    var lostAt: Instant?
    var cancelledAt: Instant?
    /// Whether the work ignores cancellation until `finishStuckWork()` is called.
    var isStuck = false
    var isOverrunReported = false
    var isLoaded: Bool = false
  }

  /// How the worker's loads behave.
  enum Storage: Equatable {
    case quick
    /// It loads one key at a time.
    case slow(Duration)
    case failing
    case hanging
  }

  let node: Int
  private unowned let trial: any WorkerHost
  private var handOver: HandOver?
  private var acquisitions: [LockID: LockTicket] = [:]
  private(set) var work: [Work] = []
  private(set) var isServing = false
  /// Whether the worker is in the ring but has never requested a key.
  private(set) var isIdle = false
  /// How many times the worker has entered the ring.
  private var entryCount = 0
  /// Called when the worker has stopped serving and its work has ended.
  private var afterServing: (() -> Void)?

  /// The steps that are due, in order.
  private var pendingSteps: [() -> Void] = []
  private var wakesAt = Instant.never
  private var needsPeerUpdate = false
  /// Whether the worker's process has ended.
  var hasExited = false
  /// Whether the program blocks all its threads, so that only the engine runs.
  var isBlocked: Bool = false {
    didSet { runSteps() }
  }
  var storage: Storage = .quick
  private var storageFreeAt: Instant = .zero
  private var driftEndsAt: Instant = .zero

  init(node: Int, in trial: any WorkerHost) {
    self.node = node
    self.trial = trial
  }

  private var simulation: Simulation { trial.simulation }
  var now: Instant { simulation.clockReading(of: node) }
  var snapshot: RingSnapshot {
    simulation.read(node) { $0.snapshot(of: HandOverTrial.scope, now: $1) }
  }

  var isInRing: Bool { handOver != nil }
  var isLeaving: Bool { simulation.read(node) { $0.localSummary(now: $1).isLeaving } }
  var canServe: Bool { handOver?.canServe == true }
  var lockCount: Int { work.count(where: \.hasLock) }
}

// MARK: Application calls

extension SimulatedWorker {
  func enterRing(serves: Bool = true) {
    let configuration = simulation.configuration(of: node)
    var timing = HandOverTiming(drain: trial.drain, configuration)
    if !trial.givesUpLoads { timing.loadLimit = nil }
    var handOver = HandOver(
      rules: trial.rules,
      timing: timing,
      valueSizeLimit: configuration.valueSizeLimit,
      readyAt: .never,
      now: now
    )
    handOver.update(snapshot, now: now)
    let first = handOver.firstAnnouncement()
    let terms = RingTerms(drain: Duration(timing.patience), majorityOf: trial.rules.majorityOf)
    simulation.mutate(node) { engine, now in
      try? engine.joinRing(HandOverTrial.scope, terms, announcing: first, now: now)
    }
    self.handOver = handOver
    (needsPeerUpdate, isIdle) = (true, true)
    entryCount += 1
    if serves { startServing() } else { flush() }
  }

  func startServing() {
    guard isInRing, !isServing, afterServing == nil else { return }
    (isServing, isIdle) = (true, false)
    simulation.trace?.process(at: simulation.now, node, "serves")
    handOver?.startServing(trial.ringKeys, now: now)
    flush()
  }

  /// Stops serving, as after an error or a cancellation, and calls `next` when the work has ended.
  func stopServing(cancelsRing: Bool = false, then next: @escaping () -> Void) {
    guard isServing else { return }
    (isServing, afterServing) = (false, next)
    simulation.trace?.process(at: simulation.now, node, "stops serving")
    if cancelsRing { handOver?.beginClosing(now: now) }
    handOver?.stopServing(trial.ringKeys, now: now)
    flush()
  }

  func leaveRing() {
    handOver?.end(now: now)
    flush()
    (handOver, work, acquisitions, wakesAt) = (nil, [], [:], .never)
    simulation.mutate(node) { engine, now in engine.leaveRing(HandOverTrial.scope, now: now) }
  }

  func changeRole(_ body: (inout Engine, Instant) throws -> Version) {
    simulation.mutate(node) { engine, now in _ = try? body(&engine, now) }
    needsPeerUpdate = true
    flush()
  }

  /// Makes the clock run 6.9% fast or slow for `time`, and then equally long the other way.
  func drift(for time: Duration, _ random: inout Xoshiro256) {
    guard simulation.now > driftEndsAt else { return }
    driftEndsAt = simulation.now + time * 2
    let rate: Int64 = random.chance(1, outOf: 2) ? 69_000 : -69_000
    for (step, drift) in [rate, -rate, 0].enumerated() {
      simulation.schedule(at: simulation.now + time * step) { [self] in
        if !hasExited { $0.setDrift(node, partsPerMillion: drift) }
      }
    }
  }

  /// Passes the hand-over an input from within a step.
  func update(_ body: (inout HandOver, Instant) -> Void) {
    guard var current = handOver.take() else { return }
    body(&current, now)
    handOver = current
  }

  /// Finishes all stuck work.
  func finishStuckWork() {
    for item in work where item.isStuck { finish(item.ticket) }
    flush()
  }
}

// MARK: Steps

extension SimulatedWorker {
  /// Runs `step` after `delay`, or later if the process is paused at that time.
  func schedule(after delay: Duration, _ step: @escaping () -> Void) {
    simulation.schedule(at: simulation.now + delay) { [self] _ in
      pendingSteps.append(step)
      runSteps()
    }
  }

  func runSteps() {
    while !hasExited, !isBlocked, simulation.state(of: node) == .running, !pendingSteps.isEmpty {
      pendingSteps.removeFirst()()
      flush()
    }
  }

  /// Queues the handling of an engine event, because the engine can't be re-entered here.
  func handle(_ event: EngineEvent) {
    guard isInRing else { return }
    switch event {
    case .member, .peerChanged: pendingSteps.append { [self] in needsPeerUpdate = true }
    case .lockQueued(let id):
      guard let ticket = acquisitions[id] else { return }
      pendingSteps.append { [self] in handOver?.handleQueued(ticket, now: now) }
    case .lockLost(let id, _):
      guard let ticket = acquisitions.removeValue(forKey: id) else { return }
      pendingSteps.append { [self] in handOver?.handleLost(ticket, now: now) }
    case .lockGranted(let id, let epoch):
      guard let ticket = acquisitions[id], let key = trial.ringKeys.first(where: { $0.lock == id })
      else { return }
      // Delay the grant. In a real ring it passes through a task, so other events can overtake it.
      return schedule(after: trial.randomStepTime()) { [self, entryCount] in
        guard self.entryCount == entryCount else { return }
        handOver?.handleAcquired(ticket, key: key.name, epoch: epoch, now: now)
      }
    default: return
    }
    schedule(after: trial.randomStepTime()) {}
  }

  private func flush() {
    while isInRing {
      if let action = handOver?.nextAction() {
        perform(action)
        trial.observe(action, of: self)
      } else if needsPeerUpdate {
        needsPeerUpdate = false
        let snapshot = snapshot
        handOver?.update(snapshot, now: now)
        handOver?.setReady(at: snapshot.locksAllowedAt, now: now)
      } else if isServing, handOver?.hasHandedOver == true {
        stopServing { [self] in trial.retire(self) }
      } else if work.allSatisfy(\.isOverrunReported), let next = afterServing.take() {
        next()
      } else {
        return scheduleWake()
      }
    }
  }

  private func scheduleWake() {
    guard let deadline = handOver?.nextDeadline, deadline < wakesAt else { return }
    wakesAt = deadline
    schedule(after: Duration(deadline.since(now)) + trial.randomStepTime()) { [self] in
      guard wakesAt == deadline else { return }
      wakesAt = .never
      handOver?.advance(to: now)
    }
  }
}

// MARK: Actions

extension SimulatedWorker {
  private func perform(_ action: HandOverAction) {
    simulation.trace?.process(at: simulation.now, node, action.text)
    switch action {
    case .acquire(let ticket, _):
      acquisitions[ticket.lock] = ticket
      simulation.mutate(node) { engine, now in
        engine.releaseLock(ticket.lock, now: now)
        engine.claimLock(ticket.lock, in: HandOverTrial.scope.id, now: now)
      }
    case .cancelAcquisition(let ticket): releaseInStore(ticket)
    case .grant(let ticket, _, let epoch):
      guard handOver?.beginWork(ticket) == true else { return }
      work.append(Work(ticket: ticket, epoch: epoch))
      trial.startWork(under: ticket, on: self)
    case .reportDelay, .reportStuckLoad: break
    case .drain(let ticket): cancelWork(ticket)
    case .release(let ticket, _, _):
      endLock(ticket)
      releaseInStore(ticket)
    case .revoke(let ticket):
      endLock(ticket)
      for index in work.indices where work[index].ticket == ticket {
        work[index].lostAt = simulation.now
      }
    case .reportStop(let lock): simulation.mutate(node) { $0.endWork(under: lock, now: $1) }
    case .reportOverrun(let ticket, _):
      for index in work.indices where work[index].ticket == ticket {
        work[index].isOverrunReported = true
      }
    case .announce(let value):
      simulation.mutate(node) { $0.announce(value, in: HandOverTrial.scope, now: $1) }
      needsPeerUpdate = true
    }
  }

  func load(_ ticket: LockTicket, isRetry: Bool = false) {
    var time: Duration = isRetry ? .milliseconds(500) : trial.randomStepTime()
    if case .slow(let length) = storage {
      storageFreeAt = max(storageFreeAt, simulation.now) + length
      time = Duration(storageFreeAt.since(simulation.now))
    }
    schedule(after: time) { [self, entryCount] in
      guard self.entryCount == entryCount,
        let index = work.firstIndex(where: { $0.ticket == ticket && $0.cancelledAt == nil })
      else { return }
      if storage == .failing { handOver?.handleFailure(ticket, now: now) }
      guard storage != .failing, storage != .hanging else { return load(ticket, isRetry: true) }
      work[index].isLoaded = true
      handOver?.handleLoaded(ticket, now: now)
    }
  }

  private func releaseInStore(_ ticket: LockTicket) {
    guard acquisitions[ticket.lock] == ticket else { return }
    acquisitions[ticket.lock] = nil
    simulation.mutate(node) { engine, now in engine.releaseLock(ticket.lock, now: now) }
  }

  private func endLock(_ ticket: LockTicket) {
    cancelWork(ticket)
    for index in work.indices where work[index].ticket == ticket { work[index].hasLock = false }
  }

  private func cancelWork(_ ticket: LockTicket) {
    guard let index = work.firstIndex(where: { $0.ticket == ticket }),
      work[index].cancelledAt == nil
    else { return }
    work[index].cancelledAt = simulation.now
    trial.cancelWork(under: ticket, on: self)
  }

  /// Ends cancelled work after `time`; with nil, the work is stuck.
  func finish(_ ticket: LockTicket, after time: Duration?) {
    guard let index = work.firstIndex(where: { $0.ticket == ticket }) else { return }
    guard let time else { return work[index].isStuck = true }
    // Ticket numbers restart when the worker re-enters the ring, so ignore a stale ticket.
    schedule(after: time) { [self, entryCount] in
      if self.entryCount == entryCount { finish(ticket) }
    }
  }

  private func finish(_ ticket: LockTicket) {
    guard let index = work.firstIndex(where: { $0.ticket == ticket }) else { return }
    work.remove(at: index)
    handOver?.endWork(ticket, now: now)
  }
}

extension HandOverAction {
  fileprivate var text: String {
    switch self {
    case .acquire(let ticket, let key): "asks for \(key), lock \(ticket.lock.rawValue)"
    case .cancelAcquisition(let ticket): "no longer asks for lock \(ticket.lock.rawValue)"
    case .grant(let ticket, let key, _): "works on \(key), lock \(ticket.lock.rawValue)"
    case .drain(let ticket): "drains lock \(ticket.lock.rawValue)"
    case .release(let ticket, let key, _): "releases \(key), lock \(ticket.lock.rawValue)"
    case .revoke(let ticket): "stops work on lock \(ticket.lock.rawValue)"
    case .reportStop(let lock): "has stopped work on lock \(lock.rawValue)"
    case .reportOverrun(_, let key): "still works on \(key) after the drain period"
    case .reportDelay(_, let key): "still keeps \(key) for its work"
    case .reportStuckLoad(let key): "still loads \(key)"
    case .announce(.announcement(let value)): "announces \(value.count) bytes"
    case .announce(.changes(let value)): "announces \(value.count) bytes of changes"
    }
  }
}
