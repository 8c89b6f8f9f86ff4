internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Retries all join addresses concurrently until they answer or the timeout expires.
struct Joiner: Sendable {
  let node: Node
  let addresses: [String]
  let timeout: Duration
  let report: @Sendable (Progress) -> Void
  /// Whether a seed's refusal outweighs the peers that are not in a cluster either.
  var heedsRefusals: Bool = true

  enum Progress: Sendable {
    /// An address hasn't answered yet, and is being retried.
    case waiting([AddressFailure])
    /// A leaving process still has this node's name.
    case waitingForName
    case connected([String])
    /// A seed has answered, and no refusal blocks the join.
    case accepted
    /// The node has a peer, but these addresses never answered.
    case unreached([AddressFailure])
  }

  enum Outcome: Sendable {
    /// The node has a live peer: either a join succeeded, or another node joined this one.
    case connected
    /// One address is the node's own and no other node answered, so this is the first node.
    case alone([AddressFailure])
    case failed([AddressFailure])
    /// The node left, was closed or lost its name while joining.
    case ended
  }

  private static let retryDelay: Duration = .milliseconds(500)
}

extension Joiner {
  /// Waits without a deadline for a node that has the addresses as its seeds.
  func wait() async -> Outcome {
    guard await node.waitForCluster() else { return .ended }
    return hasLivePeer ? .connected : .alone(node.seedFailures)
  }

  /// Returns whether a node that has met a peer may go on, and waits while a refusal says no.
  private func isAccepted(by deadline: Instant) async -> Bool {
    guard heedsRefusals, !(await node.waitForCluster(atMost: Node.joinGracePeriod)), isRefused
    else { return true }
    return await node.waitForCluster(atMost: deadline.duration(since: MachineClock.now))
  }

  /// Tries all addresses; with `untilFirstAnswer`, the first success cancels the other attempts.
  func run(untilFirstAnswer: Bool = false) async -> Outcome {
    let deadline = MachineClock.now + timeout
    node.addSeeds(addresses)
    var mayGoOn: Bool?
    let results = await withTaskGroup(of: JoinAttempt?.self) { group in
      for address in addresses { group.addTask { await join(address, until: deadline) } }
      var results: [JoinAttempt?] = []
      for await result in group {
        results.append(result)
        guard mayGoOn == nil, result?.joined.isEmpty == false else { continue }
        mayGoOn = await isAccepted(by: deadline)
        guard mayGoOn == true else { continue }
        report(.accepted)
        if untilFirstAnswer { break }
      }
      group.cancelAll()
      return results
    }
    let attempts = results.compactMap(\.self)
    guard attempts.count == results.count else { return .ended }
    let failures = attempts.filter(\.joined.isEmpty).flatMap(\.failures)
    if mayGoOn == nil, hasLivePeer { mayGoOn = await isAccepted(by: deadline) }
    if let mayGoOn {
      guard mayGoOn else { return hasEnded ? .ended : .failed(attempts.flatMap(\.failures)) }
      if !failures.isEmpty { report(.unreached(failures)) }
      return .connected
    }
    return attempts.suggestsFirstNode ? .alone(failures) : .failed(failures)
  }

  private var hasLivePeer: Bool { node.liveMemberCount > 1 }

  private var isRefused: Bool {
    heedsRefusals && [.refused, .blockedPeer].contains(node.searchObstacle)
  }

  /// Retries one address until the join succeeds, the deadline passes, or retrying is pointless.
  ///
  /// The timeout starts again with each answer of a leaving process that has this node's name.
  ///
  /// - Returns: The last complete attempt; nil if the node is no longer active or the task is
  ///   cancelled.
  private func join(_ address: String, until deadline: Instant) async -> JoinAttempt? {
    var (deadline, previous): (Instant, JoinAttempt?) = (deadline, nil)
    var hasWaitedForName = false
    while true {
      let remaining = deadline.duration(since: MachineClock.now)
      guard let attempts = try? await node.tryToJoin([address], timeout: remaining),
        let attempt = attempts.first, !hasEnded
      else { return nil }
      guard attempt.joined.isEmpty else {
        report(.connected(attempts.joinedNames))
        return attempt
      }
      if !hasLivePeer, let elapsed = node.timeSinceWaitForName, elapsed < timeout {
        let wasInterrupted = MachineClock.now >= deadline
        deadline = MachineClock.now + (timeout - elapsed)
        if wasInterrupted {
          if !hasWaitedForName { report(.waitingForName) }
          hasWaitedForName = true
          continue
        }
      }
      // Prefer the previous attempt if the deadline interrupted this one. An interrupted attempt
      // may not have detected that the address is the node's own.
      if let previous, MachineClock.now >= deadline { return previous }
      // Retry only if an endpoint failed. Reaching this node itself doesn't end the retries,
      // because a host name can also resolve to nodes that haven't started yet.
      guard !attempt.failures.isEmpty else { return attempt }
      // Stop retrying once the node has a live peer, because gossip introduces all other members.
      if hasLivePeer && !isRefused || MachineClock.now + Self.retryDelay >= deadline {
        return attempt
      }
      if previous == nil { report(.waiting(attempt.failures)) }
      if previous != nil { node.listAsAlone(attempt.failures) }
      previous = attempt
      try? await Task.sleep(for: Self.retryDelay)
    }
  }

  private var hasEnded: Bool {
    Task.isCancelled || node.status != .active
  }
}
