import GrapevineCore
import GrapevineTransport

// What a node does about messages before it leaves.
extension Node {
  /// How long it waits for handlers that have begun, and then for its last messages to arrive.
  private static var finishLimit: Duration { .seconds(2) }
  /// How long it waits for a receiver to read one more of the sends that it has accepted.
  ///
  /// A longer drain period replaces it.
  private static var readLimit: Duration { .seconds(10) }

  /// Has the node refuse further calls, or take them again.
  func setRefusesCalls(_ refusesCalls: Bool) {
    hub.messages.changeReceivers { $0.refusesCalls = refusesCalls }
  }

  /// Finishes the calls that the node has taken, and waits until its messages have arrived.
  func finishMessages(handOver: Duration) async {
    let router = hub.messages
    setRefusesCalls(true)
    // Callers that choose by key or role should turn to others meanwhile.
    if !router.inspectReceivers(\.isIdle) { try? announceLeaving() }
    await wait(atMost: Self.finishLimit) { router.inspectReceivers(\.isIdle) }
    router.changeReceivers { $0.refuseQueuedCalls() }
    await finishAcceptedSends(readLimit: max(Self.readLimit, handOver))
    await waitForDelivery(atMost: Self.finishLimit)
  }

  /// Waits until all live members have acknowledged this node's messages; false if they haven't.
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

  private func finishAcceptedSends(readLimit: Duration) async {
    let router = hub.messages
    guard router.inspectReceivers(\.unreadCount) > 0 else { return }
    while case let count = router.inspectReceivers(\.unreadCount), count > 0 {
      await wait(atMost: readLimit) { router.inspectReceivers(\.unreadCount) < count }
      guard router.inspectReceivers(\.unreadCount) < count else {
        let fix = "pass a longer handOver, read the topic until the node has left, or cancel it"
        return log.write(.warning, "leaving with unread sends", ["count": "\(count)", "fix": fix])
      }
    }
    await wait(atMost: Self.finishLimit) { router.inspectReceivers(\.isIdle) }
  }

  /// Waits until `isDone`, or until the node has stopped or the task is cancelled.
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
