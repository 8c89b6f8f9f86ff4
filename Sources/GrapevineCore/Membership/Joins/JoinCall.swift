/// One call of `join`: tries all its addresses at once, and decides when the call returns.
///
/// Once an address has answered, attempts that are still running go on after the call's end.
struct JoinCall: Sendable {
  /// What a call that retries must know beyond the node's members.
  struct Situation {
    /// Why the node still searches; nil if it doesn't.
    let obstacle: SearchObstacle?
    /// When a dial last had to wait for a leaving process with this node's name.
    let waitedForNameAt: Instant?
  }

  private enum Phase: Hashable {
    case waiting(until: Instant)
    case trying, done
  }

  /// One of the call's addresses.
  private struct Target {
    var attempt: JoinAttempt
    var deadline: Instant
    var previous: JoinAttempt?
    var phase: Phase = .waiting(until: .zero)
    /// When the call stops waiting for this attempt, after a success.
    var graceEndsAt: Instant = .never
    var hasWaitedForName: Bool = false

    var nextDue: Instant {
      switch phase {
      case .waiting(let time): time
      case .trying: attempt.isRunning ? min(deadline, graceEndsAt) : .zero
      case .done: .never
      }
    }
  }

  /// Whether a node that retries may go on with the peers that it has met.
  private enum Acceptance: Hashable {
    case withoutPeer
    case pending(until: Instant, wasRefused: Bool)
    case accepted, refused
  }

  let ticket: JoinTicket
  private let mode: JoinMode
  private let timeout: Duration?
  private let deadline: Instant
  private var targets: [Target]
  private var acceptance: Acceptance = .withoutPeer
  private var hasFinished: Bool = false

  private static var retryDelay: Duration { .milliseconds(500) }

  init(
    _ ticket: JoinTicket,
    _ addresses: [String],
    _ mode: JoinMode,
    timeout: Duration?,
    now: Instant
  ) {
    let deadline = timeout.map { now + $0 } ?? .never
    (self.ticket, self.mode, self.timeout, self.deadline) = (ticket, mode, timeout, deadline)
    targets = addresses.map { Target(attempt: JoinAttempt($0), deadline: deadline) }
  }

  /// Whether the call waits for an attempt, and not just for the time to retry.
  var isTrying: Bool { targets.contains { $0.phase == .trying } }

  /// Whether the call has ended, and so have all its attempts.
  var isOver: Bool { hasFinished && !targets.contains(where: \.attempt.isRunning) }

  func isExplicit(_ dial: Dial) -> Bool {
    mode == .once && targets.contains { $0.attempt.dials.contains(dial) }
  }

  var nextDue: Instant {
    let due = targets.reduce(Instant.never) { min($0, $1.nextDue) }
    if !hasFinished, case .pending(let until, _) = acceptance { return min(due, until) }
    return due
  }
}

// MARK: Inputs
extension JoinCall {
  /// Passes an answer or an outcome to each attempt, and logs failures that come after its end.
  mutating func updateAttempts(
    _ node: inout LocalNode,
    _ update: (inout JoinAttempt, inout LocalNode) -> AddressFailure?
  ) {
    for index in targets.indices {
      let failure = update(&targets[index].attempt, &node)
      if let failure, targets[index].phase == .done, node.phase == .active {
        node.emit(.joining(.logFailure(failure, isWarning: true)))
      }
      guard !targets[index].attempt.joined.isEmpty, targets[index].graceEndsAt == .never else {
        continue
      }
      for other in mode == .once ? targets.indices : index..<index + 1 {
        targets[other].graceEndsAt = node.clock + Joining.gracePeriod
      }
    }
  }

  mutating func cancel(_ steps: inout JoinSteps, _ node: inout LocalNode) {
    stopTrying(&steps)
    finish(mode == .once ? result : .ended, &node)
  }

  mutating func advance(
    _ situation: Situation,
    defaultPort: UInt16,
    _ steps: inout JoinSteps,
    _ node: inout LocalNode
  ) {
    guard !hasFinished else { return }
    guard mode == .once || node.phase == .active else { return cancel(&steps, &node) }
    // Neither a retry nor another address helps a node that needs other hosts.
    let untrusted = attempts.flatMap(\.failures).filter {
      $0.reason == .notJoined(.untrustedNetwork)
    }
    guard untrusted.isEmpty else {
      stopTrying(&steps)
      return finish(.failed(untrusted), &node)
    }
    for index in targets.indices where node.clock >= targets[index].nextDue {
      var target = targets[index]
      if target.phase == .trying {
        endAttempt(of: &target, situation, &steps, &node)
      } else {
        (target.attempt, target.phase) = (JoinAttempt(target.attempt.text), .trying)
        target.attempt.begin(defaultPort: defaultPort, &steps, &node)
      }
      targets[index] = target
    }
    let isDone = targets.allSatisfy { $0.phase == .done }
    guard case .retrying(_, let endsAtFirstAnswer) = mode else {
      if isDone { finish(result, &node) }
      return
    }
    decideAcceptance(isDone: isDone, situation, &node)
    switch acceptance {
    case .accepted where isDone || endsAtFirstAnswer:
      let failures = attempts.filter(\.joined.isEmpty).flatMap(\.failures)
      if !failures.isEmpty { report(.unreached(failures), &node) }
      stopTrying(&steps)
      finish(.connected(attempts.joinedNames, failures), &node)
    case .refused where isDone: finish(.failed(attempts.flatMap(\.failures)), &node)
    case .withoutPeer where isDone: finish(result, &node)
    case .withoutPeer, .pending, .accepted, .refused: break
    }
  }

  private var attempts: [JoinAttempt] { targets.map(\.attempt) }

  /// The result by the attempts alone.
  private var result: JoinResult {
    let (names, failures) = (attempts.joinedNames, attempts.flatMap(\.failures))
    guard names.isEmpty else { return .connected(names, failures) }
    let isFirst =
      attempts.contains(where: \.hasReachedSelf) && failures.allSatisfy(\.reason.isNoResponse)
    return isFirst ? .alone(failures) : .failed(failures)
  }

  private mutating func stopTrying(_ steps: inout JoinSteps) {
    for index in targets.indices where targets[index].phase != .done {
      targets[index].attempt.interrupt(&steps)
      targets[index].phase = .done
    }
  }

  private mutating func finish(_ result: JoinResult, _ node: inout LocalNode) {
    if !exchange(&hasFinished, with: true) { node.emit(.joining(.finish(result, call: ticket))) }
  }

  private func report(_ progress: JoinProgress, _ node: inout LocalNode) {
    node.emit(.joining(.report(progress, call: ticket)))
  }
}

// MARK: Retries
extension JoinCall {
  /// Handles an attempt that is complete or out of time, and schedules a retry if that can help.
  private func endAttempt(
    of target: inout Target,
    _ situation: Situation,
    _ steps: inout JoinSteps,
    _ node: inout LocalNode
  ) {
    // The timeout starts again with each answer of a leaving process that has this node's name.
    if mode != .once, let timeout, let waitedAt = situation.waitedForNameAt {
      target.deadline = max(target.deadline, waitedAt + timeout)
      guard node.clock >= target.nextDue else {
        if !exchange(&target.hasWaitedForName, with: true) { report(.waitingForName, &node) }
        return
      }
    }
    target.phase = .done
    if target.graceEndsAt == .never { target.attempt.interrupt(&steps) }
    guard mode != .once else { return }
    let (attempt, retryAt) = (target.attempt, node.clock + Self.retryDelay)
    guard attempt.joined.isEmpty else { return report(.connected([attempt].joinedNames), &node) }
    // An interrupted attempt may not have detected that the address is the node's own.
    if let previous = target.previous, node.clock >= target.deadline { target.attempt = previous }
    // A name that leads to this node itself can also resolve to nodes that haven't started yet.
    // One peer is enough, because gossip introduces all other members.
    let needsSeed: Bool = node.livePeerCount == 0 || isRefused(situation)
    guard !attempt.failures.isEmpty, needsSeed, retryAt < target.deadline else { return }
    if target.previous == nil {
      report(.waiting(attempt.failures), &node)
    } else {
      node.emit(.joining(.warnAlone(attempt.failures, isRepeated: true)))
    }
    (target.previous, target.phase) = (attempt, .waiting(until: retryAt))
  }

  /// Accepts the first peer after the grace period at most, unless a seed refuses this node.
  private mutating func decideAcceptance(
    isDone: Bool,
    _ situation: Situation,
    _ node: inout LocalNode
  ) {
    let hasJoined = targets.contains { $0.phase == .done && !$0.attempt.joined.isEmpty }
    if acceptance == .withoutPeer, hasJoined || isDone && node.livePeerCount > 0 {
      acceptance = .pending(until: node.clock + Joining.gracePeriod, wasRefused: false)
    }
    guard case .pending(let until, let wasRefused) = acceptance else { return }
    if heedsRefusals, situation.obstacle != nil {
      guard node.clock >= until else { return }
      if wasRefused || isRefused(situation) {
        acceptance = wasRefused ? .refused : .pending(until: deadline, wasRefused: true)
        return
      }
    }
    acceptance = .accepted
    report(.accepted, &node)
  }

  private var heedsRefusals: Bool { if case .retrying(true, _) = mode { true } else { false } }

  private func isRefused(_ situation: Situation) -> Bool {
    heedsRefusals && [.refused, .blockedPeer].contains(situation.obstacle)
  }
}
