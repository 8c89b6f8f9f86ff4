import GrapevineCore
import GrapevineTransport

/// The one sequence by which a node stops gracefully.
///
/// The node announces its leave, hands over its locks, drains, finishes the calls that it has
/// accepted, delivers its last writes, and leaves. Cancellation skips the remaining waits.
struct Departure: Sendable {
  /// The longest time for each wait on handlers or on other members.
  static let timeout: Duration = .seconds(10)
  /// How long a node that has run out of time waits for members to acknowledge its leave.
  static let lastChance: Duration = .milliseconds(500)
  /// How long queued calls get to start before they are refused.
  private static let queueTimeout: Duration = .seconds(2)
  /// The shortest drain period after a hand-over, in which callers learn of the new holders.
  private static let reroutingTime: Duration = .milliseconds(500)

  let node: Node
  let drain: Duration

  private var hub: NodeHub { node.hub }

  /// Runs the steps that need the program to keep working.
  func finishWork(afterDrain: () async -> Void = {}) async throws(NodeError) {
    guard !hub.isLeaving else { return await afterDrain() }
    // A handler that makes its node leave must not wait for itself.
    HandlerContext.current?.abandon()
    hub.messages.changeReceivers { for listener in $0.allListeners { listener.abandonIfCurrent() } }
    let rings = node.joinedRings.withLock { Array($0) }
    if drain > .zero {
      try node.announceLeaving()
    } else if !rings.isEmpty || !hub.messages.inspectReceivers(\.isIdle) {
      try? node.announceLeaving()
    }
    for ring in rings { await ring.waitForHandOver() }
    if node.liveMemberCount > 1 {
      await wait(atMost: max(drain, rings.isEmpty ? .zero : Self.reroutingTime), for: hub.isLeaving)
    }
    guard drain <= .zero || !Task.isCancelled else { throw .cancelled(node.name) }
    await afterDrain()
    await finishAcceptedCalls()
    await handOverVote()
  }

  /// Runs the remaining steps, during which the node refuses new writes and messages.
  func leave() async throws(NodeError) -> LeaveReport {
    // This comes after `withNode` has cancelled its body, which asks such work to end.
    for ring in node.joinedRings.withLock({ Array($0) }) { await ring.waitForUnlocks() }
    node.runtime.inspectEngine { _, _ in hub.beginLeaving() }
    hub.deliver()
    let peers = Set(node.memberSummaries.filter(\.isLive).map(\.id))
    await wait(for: !hub.messages.hasOpenCalls)
    await replicate()
    await waitForDelivery()
    let unheard = node.runtime.inspectEngine { engine, _ in engine.unheardTopics }
    let report = try await notifyMembers()
    if let topic = unheard.first {
      throw NodeError(
        .unreached,
        value: topic,
        reason: "“\(node.name)” has left, but its last broadcasts reached no other member: "
          + "check its seeds and the network"
      )
    }
    guard report.acknowledged.isEmpty else { return report }
    // A node that is cut off may have declared its peers down while it waited for them.
    let lost = node.memberSummaries.filter { $0.isDown && peers.contains($0.id) }.map(\.id)
    let silent = report.asked.isEmpty ? lost : report.asked
    guard !silent.isEmpty else { return report }
    throw NodeError(
      .leaveFailed,
      value: silent.map(\.description).joined(separator: ", "),
      reason: "“\(node.name)” has left, but none of these live members acknowledged it",
      members: silent
    )
  }

  private func finishAcceptedCalls() async {
    let router = hub.messages
    router.changeReceivers { $0.refusesCalls = true }
    await wait(atMost: Self.queueTimeout, for: router.inspectReceivers(\.isIdle))
    router.refuseQueuedCalls()
    await wait(
      atMost: Self.timeout - Self.queueTimeout,
      for: !router.inspectReceivers(\.hasOpenQuestions)
    )
    for listener in router.inspectReceivers(\.allListeners) { await finishSends(of: listener) }
  }

  /// Waits for the sends that a receiver has accepted, since their senders rely on that.
  ///
  /// The program's own loop may never read again, so it must make progress.
  private func finishSends(of listener: Listener) async {
    if listener.hasHandler {
      await hub.messages.progress.wait(for: !hub.isMember || !listener.isFinishingSends)
    }
    while case let count = listener.unfinishedCount, count > 0, hub.isMember, !Task.isCancelled {
      guard await wait(atMost: max(Self.timeout, drain), for: listener.unfinishedCount < count)
      else {
        let fix = "pass a longer drain, read the topic until the node has left, or cancel it"
        return node.log.write(
          .warning,
          "leaving with unread sends",
          ["count": "\(count)", "fix": fix]
        )
      }
    }
  }

  private func handOverVote() async {
    var isNeeded: Bool {
      hub.isMember && node.runtime.inspectEngine { engine, _ in engine.isNeededAsVoter }
    }
    guard isNeeded else { return }
    if !node.localMember.isLeaving { try? node.announceLeaving() }
    let deadline = MonotonicClock.now() + Self.timeout
    await hub.leaseWaiters.wait(for: !isNeeded, until: deadline, on: node.loop)
  }

  private func replicate() async {
    guard hub.isMember, node.runtime.inspectEngine({ engine, _ in engine.ownVersion > 0 }) else {
      return
    }
    do {
      _ = try await node.replicate(upTo: nil, timeout: Self.timeout)
    } catch {
      guard error.code == .replicationIncomplete || error.code == .busy else { return }
      node.log.write(
        .warning,
        "leaving before the last writes have replicated",
        ["reason": error.reason]
      )
    }
  }

  /// Waits until the live members have the node's messages or have stalled; false after `limit`.
  @discardableResult
  func waitForDelivery(atMost limit: Duration = timeout) async -> Bool {
    node.runtime.withEngine { $0.requestReceipts(now: $1) }
    return await wait(
      atMost: limit,
      for: node.runtime.withEngine { engine, _ in engine.hasDeliveredMessages() }
    )
  }

  /// Runs the last step.
  func notifyMembers() async throws(NodeError) -> LeaveReport {
    node.runtime.withEngine { hub.beginNotifying(&$0, now: $1) }
    hub.deliver()
    await hub.leaveWaiters.wait(for: hub.leaveReport != nil || hub.isClosed)
    guard let report = hub.leaveReport else {
      throw Task.isCancelled ? .cancelled(node.name) : .closed(node.name)
    }
    return report
  }

  /// Waits for `isDone` while the node is a member, and returns its last value.
  @discardableResult
  private func wait(atMost limit: Duration = timeout, for isDone: @autoclosure () -> Bool) async
    -> Bool
  {
    let deadline = MonotonicClock.now() + limit
    await hub.messages.progress.wait(for: !hub.isMember || isDone(), until: deadline, on: node.loop)
    return isDone()
  }
}
