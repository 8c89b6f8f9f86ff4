import GrapevineCore

/// Shuts a node down: the announcement, the drain period, the leave and the close.
extension Node {
  /// Announces that this node is about to leave: others see ``/GrapevineCore/Member/isLeaving``.
  ///
  /// The node stays a member and can still change its state, so that it can hand over its work. The
  /// announcement can't be withdrawn. Calling this again does nothing.
  ///
  /// - Throws: ``NodeError`` with the code `left`, `nameTaken` or `closed`.
  public func announceLeaving() throws(NodeError) {
    guard !hub.isClosed else { throw .closed(name) }
    do {
      try runtime.withEngine { (engine, now) throws(StateError) in
        try engine.beginLeaving(now: now)
        peerPublisher.recordChange()
      }
    } catch {
      throw NodeError(error, name: name)
    }
    peerPublisher.wake()
    log.write(.info, "about to leave", [:])
  }

  /// Leaves the cluster, notifying live members until three have acknowledged the leave.
  ///
  /// If you pass `handOver`, the node first calls ``announceLeaving()`` and then waits for that
  /// drain period. It skips the wait if no other member is live. You can change the node's state
  /// only until the drain period ends. After leaving, the node still forwards updates until you
  /// close it.
  ///
  /// If you call this method again, both calls get the same outcome. A call without `handOver`
  /// immediately ends a drain period that is in progress.
  ///
  /// One gossip interval into the drain period, or halfway through if that is sooner, the node
  /// begins to refuse incoming `send` and `ask` calls. After the drain period, it allows two
  /// seconds to finish the calls that it has accepted, and two more to deliver its own messages.
  ///
  /// The node also waits for its receivers to read the `send` messages that it has acknowledged. It
  /// stops waiting if the receivers read nothing for ten seconds, or for `handOver` if that is
  /// longer.
  ///
  /// - Parameter handOver: The drain period: the time between the announcement and the leave.
  /// - Returns: The members that were notified, and which of them acknowledged the leave.
  /// - Throws: ``NodeError`` with one of these codes:
  ///   - `leaveFailed` if live members were notified and none acknowledged. The node has left
  ///     anyway.
  ///   - `cancelled` if the task was cancelled. If that happens during the drain period, the node
  ///     remains a member that is about to leave. Otherwise it has left anyway.
  ///   - `nameTaken` if you pass `handOver` and another process has taken the node's name.
  ///   - `closed` if the node was closed.
  @discardableResult
  public func leave(handOver: Duration = .zero) async throws(NodeError) -> LeaveReport {
    guard !hub.isClosed else { throw .closed(name) }
    try await drain(for: handOver)
    return try await depart(afterDraining: handOver)
  }

  /// Finishes pending messages, then notifies other members that this node has left.
  func depart(afterDraining drainPeriod: Duration) async throws(NodeError) -> LeaveReport {
    await finishMessages(handOver: drainPeriod)
    let promise = Promise<LeaveReport?>()
    runtime.withEngine { engine, now in
      if hub.expectLeaveReport(promise) { engine.leave(now: now) }
    }
    hub.deliver()
    let report = await promise.value { promise.fulfill(nil) }
    guard let report else { throw Task.isCancelled ? .cancelled(name) : .closed(name) }
    guard !report.asked.isEmpty, report.acknowledged.isEmpty else { return report }
    throw NodeError(
      .leaveFailed,
      value: report.asked.map(\.description).joined(separator: ", "),
      reason: "“\(name)” has left, but none of these live members acknowledged it",
      members: report.asked
    )
  }

  /// Announces the leave, then waits until the drain period ends or another call starts the leave.
  func drain(for time: Duration) async throws(NodeError) {
    guard time > .zero, !hub.isLeaving else { return }
    try announceLeaving()
    guard runtime.inspectEngine({ engine, _ in engine.livePeerCount > 0 }) else { return }
    // Keep accepting calls briefly, until the announcement has reached the callers.
    let gracePeriod = min(
      time / 2,
      runtime.inspectEngine { engine, _ in engine.configuration.interval }
    )
    await waitUnlessLeft(for: gracePeriod)
    setRefusesCalls(true)
    await waitUnlessLeft(for: time - gracePeriod)
    guard !Task.isCancelled else {
      setRefusesCalls(hub.isLeaving)
      throw .cancelled(name)
    }
    guard !hub.isClosed else { throw .closed(name) }
  }

  private func waitUnlessLeft(for time: Duration) async {
    await loop.run(atMost: time) { [hub] in
      await hub.drainWaiters.wait { hub.isClosed || hub.isLeaving }
    }
  }

  /// Stops the node immediately.
  ///
  /// Call ``leave(handOver:)`` first, or the other members declare the node down. Watchers and
  /// event streams still get their queued events; then the streams end. Closing a node twice does
  /// nothing.
  ///
  /// Peer observers aren't called after this method returns. The method waits for any running
  /// observer, so don't call it while you hold a lock that an observer acquires.
  public func close() {
    guard stop() else { return }
    peerPublisher.waitForObservers()
  }

  /// Stops the node without waiting for observers; returns false if it was already stopped.
  @discardableResult
  func stop() -> Bool {
    guard hub.beginClosing() else { return false }
    seedRefresher.stop()
    runtime.close()
    peerPublisher.end()
    hub.finishClosing()
    log.write(.info, "closed", [:])
    return true
  }
}
