import GrapevineCore
import GrapevineTransport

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

  /// Stops the node's work gracefully, and leaves the cluster.
  ///
  /// 1. The node announces its leave. It skips this if it has no drain period, lock ring or call.
  /// 2. It hands over its locks and leadership, and keeps answering calls meanwhile.
  /// 3. It keeps working for the drain period, unless no other member is live.
  /// 4. It refuses new calls, and finishes those that it has accepted. If the other members
  ///    still need its vote for their locks, it votes until new voters have taken over.
  /// 5. It refuses new writes and messages. It waits for the answers to its own calls, and until
  ///    the live members have its keys and messages.
  /// 6. It notifies live members until three have acknowledged the leave.
  ///
  /// The node waits for a `receive` handler until it has finished its sends. Each other wait in
  /// steps 4 and 5 ends after ten seconds. After leaving, the node still forwards updates until you
  /// close it.
  ///
  /// If you call this method again, both calls get the same outcome. The drain period that ends
  /// first applies.
  ///
  /// - Parameter drain: The drain period. After a hand-over, it lasts at least half a second.
  /// - Returns: The members that were notified, and which of them acknowledged the leave.
  /// - Throws: ``NodeError`` with one of these codes:
  ///   - `leaveFailed` if live members were notified and none acknowledged. The node has left
  ///     anyway.
  ///   - `unreached` if a broadcast has reached no other member, although some may run. The node
  ///     has left anyway.
  ///   - `cancelled` if the task was cancelled. If you pass `drain` and that happens before step 4,
  ///     the node remains a member that is about to leave. Otherwise it has left anyway.
  ///   - `nameTaken` if you pass `drain` and another process has taken the node's name.
  ///   - `closed` if the node was closed.
  @discardableResult
  public func leave(drain: Duration = .zero) async throws(NodeError) -> LeaveReport {
    try await leave(drain: drain) {}
  }

  /// Leaves, and calls `afterDrain` between steps 3 and 4.
  @discardableResult
  package func leave(drain: Duration, afterDrain: () async -> Void) async throws(NodeError)
    -> LeaveReport
  {
    guard !hub.isClosed else { throw .closed(name) }
    let departure = Departure(node: self, drain: drain)
    try await departure.finishWork(afterDrain: afterDrain)
    return try await departure.leave()
  }

  /// Makes each `serve` and `lead` end when `shutdown` returns in the task of that call.
  ///
  /// A supervisor that stops such a call before the node would otherwise wait forever.
  package func stopServingRings(after shutdown: @escaping @Sendable () async throws -> Void) {
    hub.taskShutdown.withLock { $0 = shutdown }
  }

  /// Skips to the last step of ``leave(drain:)``, and closes the node within half a second.
  ///
  /// The leave runs in a new task, because the current one may be cancelled.
  package func leaveImmediately() async {
    let left = Promise<Void>()
    Task {
      _ = try? await Departure(node: self, drain: .zero).notifyMembers()
      left.fulfill(())
    }
    await Task { await loop.wait(for: left, until: MonotonicClock.now() + Departure.lastChance) }
      .value
    close()
  }

  /// Stops the node immediately.
  ///
  /// Call ``leave(drain:)`` first, or the other members declare the node down. Watchers and
  /// event streams still get their queued events; then the streams end. Closing a node twice does
  /// nothing.
  ///
  /// Peer observers aren't called after this method returns. The method waits for any running
  /// observer, so don't call it while you hold a lock that an observer acquires.
  public func close() {
    guard stop() else { return }
    peerPublisher.waitForObservers()
  }

  /// Closes the node as if its process had died: queued messages and events reach no handler.
  package func crash() {
    hub.discardEvents()
    close()
    hub.messages.cancelHandlers()
  }

  /// Stops the node without waiting for observers; returns false if it was already stopped.
  @discardableResult
  func stop() -> Bool {
    guard hub.beginClosing() else { return false }
    hub.joins.stop()
    runtime.close()
    peerPublisher.end()
    hub.finishClosing()
    log.write(.info, "closed", [:])
    return true
  }
}
