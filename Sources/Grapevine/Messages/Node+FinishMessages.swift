import GrapevineCore
import GrapevineTransport

// Drains a node's incoming calls and outgoing messages before it leaves.
extension Node {
  /// The timeout for each of two waits: for running handlers, and for delivery of the node's last
  /// messages.
  private static var finishTimeout: Duration { .seconds(2) }
  /// How long the node waits for a receiver to read the next accepted `send` message.
  ///
  /// The drain period is used instead if it is longer.
  private static var readTimeout: Duration { .seconds(10) }

  /// Sets whether the node refuses new calls.
  func setRefusesCalls(_ refusesCalls: Bool) {
    hub.messages.changeReceivers { $0.refusesCalls = refusesCalls }
  }

  /// Finishes the calls that the node has accepted, and waits until its messages are delivered.
  func finishMessages(handOver: Duration) async {
    let router = hub.messages
    setRefusesCalls(true)
    // Announce leaving, so that callers switch to other members if they select recipients by key or
    // role.
    if !router.inspectReceivers(\.isIdle) { try? announceLeaving() }
    await wait(atMost: Self.finishTimeout) { router.inspectReceivers(\.isIdle) }
    router.changeReceivers { $0.refuseQueuedCalls() }
    await finishAcceptedSends(timeout: max(Self.readTimeout, handOver))
    await waitForDelivery(atMost: Self.finishTimeout)
  }

  /// Waits until all live members have acknowledged this node's messages, and returns whether they
  /// did.
  @discardableResult
  package func waitForDelivery(atMost limit: Duration) async -> Bool {
    let isDelivered: @Sendable () -> Bool = { [runtime] in
      runtime.withEngine { engine, _ in engine.hasDeliveredMessages() }
    }
    await wait(atMost: limit, until: isDelivered)
    return isDelivered()
  }

  /// Cancels the handlers of `receive` and `answer`, and waits until they have returned.
  package func endHandlers() async { await hub.messages.endHandlers() }

  private func finishAcceptedSends(timeout: Duration) async {
    let router = hub.messages
    guard router.inspectReceivers(\.unreadCount) > 0 else { return }
    while case let count = router.inspectReceivers(\.unreadCount), count > 0 {
      await wait(atMost: timeout) { router.inspectReceivers(\.unreadCount) < count }
      guard router.inspectReceivers(\.unreadCount) < count else {
        let fix = "pass a longer handOver, read the topic until the node has left, or cancel it"
        return log.write(.warning, "leaving with unread sends", ["count": "\(count)", "fix": fix])
      }
    }
    await wait(atMost: Self.finishTimeout) { router.inspectReceivers(\.isIdle) }
  }

  /// Waits until `isDone` returns true, the node stops, the task is cancelled or `limit` expires.
  private func wait(atMost limit: Duration, until isDone: @escaping @Sendable () -> Bool) async {
    let isOver: @Sendable () -> Bool = { [hub] in
      Task.isCancelled || hub.status != .active || isDone()
    }
    guard !isOver() else { return }
    await loop.run(atMost: limit) { [hub] in
      while !isOver() { await hub.messages.progress.wait(unless: isOver) }
    }
  }
}
