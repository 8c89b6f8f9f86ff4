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
  /// With a `handOver` the node first calls ``announceLeaving()`` and waits for that long, unless
  /// no other member is live. The state can change only until this drain period ends. After
  /// leaving, the node still forwards updates until you close it. A further call waits for the same
  /// outcome; a call without a `handOver` ends the drain period immediately.
  ///
  /// One gossip interval into the drain period, or halfway through if that is sooner, the node
  /// begins to refuse sends and questions. After the drain period, it allows two seconds to finish
  /// the ones it has accepted, and two more to deliver its own messages. It also waits for
  /// receivers to read the sends that it has acknowledged. It stops waiting if they read nothing
  /// for ten seconds, or for `handOver` if that is longer.
  ///
  /// - Parameter handOver: The drain period: the time between the announcement and the leave.
  /// - Returns: The members that were notified, and which of them acknowledged the leave.
  /// - Throws: ``NodeError`` with the code `leaveFailed` if live members were notified and none
  ///   acknowledged, `closed` or `cancelled`. The node has left anyway, unless the task was
  ///   cancelled during the drain period: then it is still a member that is about to leave. With a
  ///   `handOver`, `nameTaken` if another process has taken the node's name.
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
  /// event streams still get their queued events; then the streams end. Peer observers aren't
  /// called after this method returns. It waits for a running observer, so don't hold a lock that
  /// an observer acquires. Closing a node twice does nothing.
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
