import GrapevineSimulation
import GrapevineCore
import GrapevineHandOver

/// Checks a lock ring's five guarantees: exclusion, fencing, stability, progress and economy.
///
/// It trusts an engine to report which locks it holds and which members it considers live.
final class RingChecks {
  /// The kind of disruption in progress, which determines the allowed behavior.
  enum Expectation: Equatable {
    /// Every holder is running and can reach the other ring members, so no key should move.
    case nothing
    /// Members join and leave gracefully, one at a time.
    case plan(members: Int, joins: Int, leaves: Int)
    /// Any fault but a split.
    case faults
    case split
    /// These nodes are cut off briefly, which must cost no other node a lock.
    case minority([Int])
    /// A holder is paused, but probably not declared down.
    case shortPause
    /// A replaced holder returns, which must not disturb its successor.
    case `return`(Int)
  }

  /// How long a key may lack a holder while all nodes agree on the members.
  static let gapLimit = Duration.seconds(3)
  /// Replaces `gapLimit` while a ring member starts, requests no keys, or has died on a long lease.
  static let longGapLimit = Duration.seconds(10)
  /// The time allowed from the end of all faults until keys stop moving.
  static let settlingLimit = Duration.seconds(90)
  /// A ring that hasn't changed for this long has no pending timers.
  private static let quietTime = Duration.seconds(8)

  private unowned let trial: HandOverTrial
  private(set) var expectation = Expectation.faults
  private var grants: [LockID: (epoch: LockEpoch, holder: Int)] = [:]
  /// Some grants before the last one, whose holders must not take the next for their successor.
  private var earlierGrants: [LockID: [(holder: Int, epoch: LockEpoch)]] = [:]
  private var gapBeganAt: [LockID: Instant] = [:]
  /// The nodes that were paused for longer than some member's `suspicionGrace` allows.
  private var pausedTooLong: Set<Int> = []
  /// When the cluster became stable, or nil if it isn't stable now.
  ///
  /// The cluster is stable while no fault is active and all nodes agree on the members.
  private var stableSince: Instant?
  private var allowsLongGapsUntil = Instant.zero
  private var changedAt = Instant.zero
  /// The moves of this episode, or nil once members have had to stand in for a newcomer.
  private var moveCount: Int? = 0
  /// The nodes that some member has declared down in this episode.
  private var declaredDown: Set<MemberID> = []
  /// Whether some links delay packets for longer than a round of votes may take.
  var hasSlowLinks: Bool = false
  /// Whether the workers are stopping for good, so that keys end without a holder.
  var isScalingDown: Bool = false
  private var leases: MajorityChecks = MajorityChecks()
  /// The size of the smallest set of voters at the start of this episode.
  private(set) var voterCount: Int = 0
  /// Since when no lease is possible without the operator.
  private var blockedSince: Instant = .never
  /// Whether a process of this episode has ended in a way that the others may not have seen.
  private(set) var hasHiddenEnd: Bool = false

  init(_ trial: HandOverTrial) { self.trial = trial }

  private var simulation: Simulation { trial.simulation }

  /// The longest pause that every member's `suspicionGrace` allows.
  var harmlessPause: Duration {
    let graces = trial.members.map { simulation.configuration(of: $0).suspicionGrace }
    // The lease of a majority ring doesn't grow with the setting.
    let grace = trial.rules.majorityOf == nil ? graces.min() ?? 2 : 2
    return GossipConfiguration().interval * (3 * grace + 2) / 4 - .milliseconds(1)
  }

  /// What a raised `suspicionGrace` adds to the time for which a claim has to outwait a lease.
  var extraMemory: Duration {
    let grace = simulation.nodeIndices.map { simulation.configuration(of: $0).suspicionGrace }.max()
    return trial.rules.majorityOf == nil ? .milliseconds(450) * ((grace ?? 2) - 2) : .zero
  }

  var isSettled: Bool {
    let hasOneSet = trial.workers.allSatisfy { worker in
      !worker.isInRing
        || simulation.read(worker.node) { engine, _ in engine.roster?.sets.count } == 1
    }
    guard let stableSince, gapBeganAt.isEmpty, hasOneSet || trial.rules.majorityOf != nil
    else { return false }
    return simulation.now >= max(stableSince, changedAt) + Self.quietTime
  }

  var settlingViolation: Violation {
    simulation.makeViolation(
      Guarantee.progress,
      0,
      stableSince == nil ? "the members never agree" : "keys never stop moving"
    )
  }

  func expect(_ expectation: Expectation) {
    self.expectation = expectation
    simulation.trace?.logFault(at: simulation.now, nil, "the ring expects \(expectation)")
    (moveCount, pausedTooLong, declaredDown, hasHiddenEnd) = (0, [], [], false)
    let sets = trial.members.flatMap {
      simulation.read($0) { engine, _ in engine.roster?.sets ?? [] }
    }
    voterCount = sets.map(\.voters.count).min() ?? 0
    recordChange()
  }

  func recordChange() { changedAt = simulation.now }

  func recordPause(_ node: Int, for time: Duration) {
    // During a disruption, allow only the minimum pause of two intervals. New or future members may
    // not have announced their `suspicionGrace` yet.
    let limit = expectation == .nothing ? harmlessPause : GossipConfiguration().interval * 2
    if time >= limit + .milliseconds(1) { pausedTooLong.insert(node) }
  }

  func recordProcessEnd(at node: Int, _ kind: CrashKind) {
    leases.recordProcessEnd(at: node)
    // Exclusion requires that claims outwait a lease which slow rounds have lengthened.
    let memory = simulation.read(node) { engine, _ in engine.leaseMemory }
    let mayBeUnseen = kind == .host || expectation == .split
    if mayBeUnseen, trial.rules.majorityOf == nil, memory > Self.gapLimit + extraMemory {
      allowsLongGapsUntil = max(allowsLongGapsUntil, simulation.now + memory + Self.gapLimit)
    }
    let isHidden = kind == .host && simulation.isMember(node)
    hasHiddenEnd = hasHiddenEnd || isHidden || expectation == .split
  }
}

// MARK: Exclusion, stability and economy: at each event

extension RingChecks {
  func handle(_ event: EngineEvent, at node: Int) {
    if let detail = leases.handle(event, at: node, in: trial) { fail(.exclusion, node, detail) }
    switch event {
    case .member(.down(let id)): declaredDown.insert(id)
    case .lockGranted(let id, let epoch): handleGrant(id, epoch, to: node)
    case .lockLost(let id, let loss) where simulation.isMember(node):
      trial.report.losses += 1
      if !mayLose(id, loss, at: node) {
        fail(.stability, node, "lost \(name(of: id)): \(loss.rawValue)")
      }
    default: break
    }
  }

  private func mayLose(_ id: LockID, _ loss: LockLoss, at node: Int) -> Bool {
    guard loss != .contested else { return false }
    // Two members tolerate no fault.
    if trial.rules.majorityOf == 2, expectation != .nothing { return true }
    let healthy = trial.members.filter { !pausedTooLong.contains($0) }
    let mayLackVoters = trial.rules.majorityOf == nil && !trial.hasVoters(healthy, for: [node])
    return switch expectation {
    case .minority(let nodes): nodes.contains(node)
    case .return(let former): node == former
    case .split: true
    case .faults, .shortPause: pausedTooLong.contains(node) || mayLackVoters
    case .nothing, .plan: pausedTooLong.contains(node)
    }
  }

  private func handleGrant(_ id: LockID, _ epoch: LockEpoch, to node: Int) {
    if let holder = simulation.holders(of: id).first(where: { $0 != node }) {
      fail(.exclusion, node, "got \(name(of: id)) while node \(holder) holds it")
    }
    if let last = grants[id], last.epoch >= epoch {
      fail(
        .fencing,
        node,
        "got \(name(of: id)) with epoch \(epoch) after node \(last.holder) had \(last.epoch)"
      )
    }
    for (former, own) in earlierGrants[id] ?? []
    where simulation.read(former, { engine, _ in engine.isNext(epoch, after: own, of: id) }) {
      fail(.fencing, former, "would hand over the state of \(name(of: id)) from epoch \(own)")
    }
    if let last = grants[id] {
      earlierGrants[id] = (earlierGrants[id] ?? []).suffix(7) + [(last.holder, last.epoch)]
    }
    grants[id] = (epoch, node)
  }

  func workStarted(on lock: LockID, by worker: SimulatedWorker) {
    trial.report.starts += 1
    moveCount? += 1
    recordChange()
    if worker.work.count(where: { $0.ticket.lock == lock }) > 1 {
      fail(.exclusion, worker.node, "runs the work of \(name(of: lock)) twice")
    }
    for other in trial.workers where expectation == .shortPause {
      guard other.work.contains(where: { $0.ticket.lock == lock && isStopping($0) }),
        !declaredDown.contains(simulation.read(other.node) { engine, _ in engine.localID })
      else { continue }
      fail(.exclusion, worker.node, "works on \(name(of: lock)) while node \(other.node) stops")
    }
    guard case .plan(let members, let joins, let leaves) = expectation else { return }
    for other in trial.workers where other !== worker {
      guard let work = other.work.first(where: { $0.ticket.lock == lock }) else { continue }
      if trial.drain.map({ simulation.now < (work.cancelledAt ?? .never) + $0 }) != false {
        fail(.exclusion, worker.node, "works on \(name(of: lock)) while node \(other.node) drains")
      }
    }
    // With longer leases, a newcomer can lack one for longer than a leaving holder waits for it.
    let lacksLease = trial.workers.contains { other in
      other.isServing
        && simulation.read(other.node) { engine, _ in engine.leaseTerm(in: HandOverTrial.scope.id) }
          == nil
    }
    if lacksLease, extraMemory > .zero, trial.workers.contains(where: \.isLeaving) {
      moveCount = nil
    }
    guard trial.sharesEvenly, let moveCount else { return }
    func share(among count: Int) -> Int { (trial.ringKeys.count + count - 1) / count }
    let moveLimit = joins * share(among: members + 1) + leaves * share(among: members)
    // Allow some slack. If a change begins while the previous change is still draining, the plan
    // can change while keys are moving.
    var shareLimit = share(among: min(members, members + joins - leaves)) * 11 / 10 + 1
    // A member can't take a key back while its earlier work on that key overruns.
    for other in trial.workers where other !== worker && other.isServing && !other.isLeaving {
      shareLimit += other.work.count(where: \.isOverrunReported)
    }
    if moveCount > moveLimit {
      fail(.economy, worker.node, "\(moveCount) keys moved, where \(moveLimit) are enough")
    } else if worker.lockCount > shareLimit {
      fail(.economy, worker.node, "holds \(worker.lockCount) keys, and \(shareLimit) are allowed")
    }
  }

  func workCancelled(on lock: LockID, by worker: SimulatedWorker) {
    recordChange()
    if isScalingDown, worker.isLeaving, !simulation.holders(of: lock).contains(worker.node) {
      fail(.stability, worker.node, "has kept \(name(of: lock)) until its lease ended")
    }
    switch expectation {
    case .nothing: break
    case .minority(let nodes) where trial.isElection && !nodes.contains(worker.node): break
    case .return(let node) where trial.isElection && node != worker.node: break
    default: return
    }
    fail(.stability, worker.node, "gave up \(name(of: lock)), which has no reason to move")
  }
}

// MARK: Progress: at each tick

extension RingChecks {
  func checkProgress() {
    let now = simulation.now
    guard !isScalingDown, isStable else { return (self.stableSince, gapBeganAt) = (nil, [:]) }
    let hasWaited = now >= blockedSince + Self.longGapLimit
    let isBlocked = trial.recoverIfNeeded(hasWaited: hasWaited)
    blockedSince = isBlocked && !hasWaited ? min(blockedSince, now) : .never
    guard !isBlocked else { return (stableSince, gapBeganAt) = (nil, [:]) }
    stableSince = stableSince ?? now
    let ring = trial.workers.filter(\.isInRing)
    let mayBeSlow = ring.contains { worker in
      worker.isIdle
        || simulation.read(worker.node) { engine, now in
          let ring = HandOverTrial.scope.id
          return !engine.canAcquireLocks(in: ring, now: now) || engine.leaseTerm(in: ring) == nil
        }
    }
    if mayBeSlow { allowsLongGapsUntil = max(allowsLongGapsUntil, now + Self.longGapLimit) }

    let serving = ring.filter { $0.isServing && !$0.isLeaving }
    var held: Set<LockID> = []
    var busyCounts: [LockID: Int] = [:]
    for worker in ring {
      let isServing = serving.contains { $0 === worker }
      for work in worker.work {
        let lock = work.ticket.lock
        if isServing { busyCounts[lock, default: 0] += 1 }
        if isStopping(work) || work.hasLock { held.insert(lock) }
      }
    }
    for key in trial.ringKeys {
      guard !held.contains(key.lock), busyCounts[key.lock, default: 0] < serving.count else {
        gapBeganAt[key.lock] = nil
        continue
      }
      checkGap(of: key)
    }
  }

  /// Checks that `workers` hold all keys between them.
  func checkHolders(among workers: [SimulatedWorker]) {
    let held = Set(workers.flatMap(\.work).map(\.ticket.lock))
    guard let key = trial.ringKeys.first(where: { !held.contains($0.lock) }) else { return }
    fail(.progress, 0, "\(key.name) has no healthy holder")
  }

  /// Returns whether work is in the drain period of a lost lock.
  private func isStopping(_ work: SimulatedWorker.Work) -> Bool {
    // The worker hears of the loss one step after the engine.
    let period = (trial.drain ?? HandOverTiming.defaultPatience) - .milliseconds(3)
    return work.lostAt.map { simulation.now < $0 + period } == true
  }

  private var isStable: Bool {
    let members = trial.members
    guard !simulation.hasPartition, !hasSlowLinks, !trial.workers.contains(where: \.isBlocked)
    else { return false }
    return members.allSatisfy { node in
      simulation.state(of: node) == .running
        && simulation.read(node) { engine, _ in
          engine.liveMemberCount == members.count && !engine.isMute
            && members.allSatisfy { other in
              let key = simulation.read(other) { engine, _ in engine.ownKey }
              return engine.status(of: key)?.state == .alive
            }
        }
    }
  }

  private func checkGap(of key: RingKey) {
    let beganAt = gapBeganAt[key.lock] ?? simulation.now
    gapBeganAt[key.lock] = beganAt
    let gap = Duration(simulation.now.since(beganAt))
    trial.report.longestGap = max(trial.report.longestGap, gap)
    // A member without a lease may have to wait for two changes of the voters.
    let isLong = simulation.now < allowsLongGapsUntil
    let limit = isLong ? Self.longGapLimit + extraMemory * 2 : Self.gapLimit + extraMemory
    if gap > limit { fail(.progress, 0, "\(key.name) has had no holder for \(limit)") }
  }
}

// MARK: Failures

extension RingChecks {
  enum Guarantee: String {
    case exclusion = "a key has one holder at most"
    case fencing = "each grant of a key has a higher epoch"
    case stability = "a healthy holder keeps its lock unless the key is to move"
    case progress = "a key that a healthy member asks for soon has a holder"
    case economy = "a planned change moves few keys, and piles none on one member"
  }

  private func name(of lock: LockID) -> String {
    trial.ringKeys.first { $0.lock == lock }?.name ?? "lock \(lock.rawValue)"
  }

  func fail(_ guarantee: Guarantee, _ node: Int, _ detail: String) {
    simulation.fail(guarantee, node, detail)
  }
}
