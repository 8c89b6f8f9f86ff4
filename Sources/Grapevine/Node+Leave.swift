import GrapevineCore

extension Node {
  /// Announces that this node is about to leave: others see ``/GrapevineCore/Member/isLeaving``.
  ///
  /// The node stays a member and can still change its state, so that it can hand over its work. The
  /// announcement can't be taken back. Calling this again does nothing.
  ///
  /// - Throws: ``NodeError`` with the code `left`, `nameTaken` or `closed`.
  public func announceLeaving() throws(NodeError) {
    guard !hub.isClosed else { throw .closed(name) }
    do {
      try runtime.withEngine { (engine, now) throws(StateError) in
        try engine.beginLeaving(now: now)
        board.noteChange()
      }
    } catch {
      throw NodeError(error, name: name)
    }
    board.wake()
    log.write(.info, "about to leave", [:])
  }

  /// Leaves the cluster: tells live members until three have acknowledged it.
  ///
  /// With a `handOver` the node first calls ``announceLeaving()`` and waits for that long, unless
  /// no other member is live. Its state can still change in this drain period, and can't after it.
  /// Once it has left, the node still passes on updates until you close it. A further call waits
  /// for the same outcome; one without a `handOver` ends the drain period at once.
  ///
  /// One gossip interval into the drain period, the node begins to refuse sends and questions.
  /// After the drain period, those that it has taken get two more seconds, and its own messages two
  /// more to arrive. It also waits for receivers to read the sends that it has acknowledged. It
  /// gives up on them if they read none for ten seconds, or for `handOver` if that is longer.
  ///
  /// - Parameter handOver: The drain period: how long before it leaves the node announces it.
  /// - Returns: Which members were told and which of them acknowledged it.
  /// - Throws: ``NodeError`` with the code `leaveFailed` if live members were told and none
  ///   acknowledged it, `closed` or `cancelled`. The node has left all the same, unless the task
  ///   was cancelled in the drain period: then it is still a member that is about to leave. With a
  ///   `handOver`, `nameTaken` if another process has taken the node's name.
  @discardableResult
  public func leave(handOver: Duration = .zero) async throws(NodeError) -> LeaveReport {
    guard !hub.isClosed else { throw .closed(name) }
    try await drain(for: handOver)
    return try await depart(afterDraining: handOver)
  }

  /// Finishes the node's messages, and tells the others that it has left.
  func depart(afterDraining drainPeriod: Duration) async throws(NodeError) -> LeaveReport {
    await finishMessages(handOver: drainPeriod)
    let promise = Promise<LeaveReport?>()
    runtime.withEngine { engine, now in
      if hub.expectLeaveReport(promise) { engine.leave(now: now) }
    }
    hub.deliver()
    let report = await promise.value { promise.fulfil(nil) }
    guard let report else { throw Task.isCancelled ? .cancelled(name) : .closed(name) }
    guard !report.asked.isEmpty, report.acknowledged.isEmpty else { return report }
    throw NodeError(
      .leaveFailed,
      value: report.asked.map(\.description).joined(separator: ", "),
      reason: "“\(name)” has left, but none of these live members acknowledged it",
      members: report.asked
    )
  }

  /// Announces that the node leaves, and waits until the time is over or another call leaves.
  func drain(for time: Duration) async throws(NodeError) {
    guard time > .zero, !hub.isLeaving else { return }
    try announceLeaving()
    guard runtime.inspectEngine({ engine, _ in engine.livePeerCount > 0 }) else { return }
    // Callers need a moment to learn of the announcement.
    let notice = min(time / 2, runtime.inspectEngine { engine, _ in engine.configuration.interval })
    await waitUnlessLeft(for: notice)
    setRefusesCalls(true)
    await waitUnlessLeft(for: time - notice)
    guard !Task.isCancelled else {
      setRefusesCalls(hub.isLeaving)
      throw .cancelled(name)
    }
    guard !hub.isClosed else { throw .closed(name) }
  }

  private func waitUnlessLeft(for time: Duration) async {
    await loop.run(atMost: time) { [hub] in
      await hub.handOvers.wait { hub.isClosed || hub.isLeaving }
    }
  }

  /// Stops the node at once.
  ///
  /// Call ``leave(handOver:)`` first, or the other members declare the node down. Watchers and
  /// event streams still get the events that were waiting for them; then the streams end. Observers
  /// of peers aren't called any more once this method has returned. It waits for one that is
  /// running, so don't hold a lock that an observer takes. Closing a node twice does nothing.
  public func close() {
    guard stop() else { return }
    board.waitForObservers()
  }

  /// Stops the node without waiting for anybody; false if that was done before.
  @discardableResult
  func stop() -> Bool {
    guard hub.beginClosing() else { return false }
    seedKeeper.stop()
    runtime.close()
    board.end()
    hub.finishClosing()
    log.write(.info, "closed", [:])
    return true
  }
}
