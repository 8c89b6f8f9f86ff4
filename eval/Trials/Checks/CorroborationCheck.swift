package import GrapevineCore
package import GrapevineSimulation

/// Checks that a node declares a member down only after enough suspicions have lasted long enough.
///
/// The check keeps its own record of when each node learned of the first and second suspicion. It
/// relies on the engine for:
///
/// - the counters of down declarations and of pauses
/// - the time at which a member was last heard from
/// - whether another member could have confirmed a suspicion
package final class CorroborationCheck: FullCheck, Check {
  package static var name: String { "corroboration" }
  package static var guarantee: String {
    "a node declares a silent member down only after two observers have suspected it "
      + "for suspicionGrace, or one for singleSuspicionGrace, or one for suspicionGrace "
      + "if no other member could confirm it"
  }

  private struct TrackedSuspicion {
    let key: MemberKey
    let incarnation: UInt64
    /// When the node first knew of a suspecting observer, as seen by the check, in local time.
    let firstAt: Instant
    /// When the node first knew of a second suspecting observer, also in local time.
    var secondAt: Instant?
    /// The engine's own time for the first suspicion.
    ///
    /// The engine's times can be later than the check's. That happens if the node has since been
    /// paused, has been declared down, or has heard from the member.
    var engineFirstAt: Instant
    var engineSecondAt: Instant?
  }

  private struct State {
    var suspicions: [TrackedSuspicion] = []
    var downCount = 0
    var pauseCount = 0
  }

  private var states = PerNode<State>()

  package func didStart(_ node: Int) {
    states.reset(node, State())
  }

  package func didHandle(_ input: Input, _ engine: Engine, at node: Int) {
    let count = engine.node.outbox.detections.silence
    if count != states[node].downCount {
      verify(input, engine, at: node, downCount: count - states[node].downCount)
      states[node].downCount = count
    }
    if engine.suspectedCount > 0 || !states[node].suspicions.isEmpty {
      trackSuspicions(engine, at: node)
    }
    states[node].pauseCount = engine.node.outbox.metrics.pauses
  }

  /// Requires that at least `downCount` of the members reported as down were corroborated.
  private func verify(_ input: Input, _ engine: Engine, at node: Int, downCount: Int) {
    guard case .deadline = input else {
      return fail(node, "declared a member down before any deadline")
    }
    let downMembers = ledger.downMembers(at: node)
    let corroborated = downMembers.count { isCorroborated($0, engine, at: node) }
    guard corroborated < downCount else { return }
    fail(
      node,
      "reported \(downMembers) as down, \(downCount) by its own decision, but only \(corroborated) "
        + "had been suspected for long enough"
    )
  }

  private func isCorroborated(_ id: MemberID, _ engine: Engine, at node: Int) -> Bool {
    let key = MemberKey(id)
    guard let suspicion = states[node].suspicions.first(where: { $0.key == key }) else {
      return false
    }
    let configuration = simulation.nodes[node].configuration
    let interval = TimeAmount(configuration.interval)
    let reading = simulation.clockReading(of: node)
    let grace = interval * configuration.suspicionGrace
    // A pause shifts the engine's timestamps, so skip this test right after a pause.
    let hasPaused = engine.node.outbox.metrics.pauses != states[node].pauseCount
    guard hasPaused || engine.heardAt(key) <= suspicion.engineSecondAt ?? suspicion.engineFirstAt
    else {
      return false
    }
    if let secondAt = suspicion.secondAt, reading.since(secondAt) >= grace { return true }
    let silence = reading.since(suspicion.firstAt)
    if silence >= interval * configuration.singleSuspicionGrace { return true }
    guard silence >= grace else { return false }
    if hasPaused { return true }
    let shortlyBefore = suspicion.engineFirstAt - 2 * interval
    return !engine.hasHealthyPeer(besides: key, heardSince: shortlyBefore)
  }

  /// Updates the tracked suspicions from the node's open suspicions.
  private func trackSuspicions(_ engine: Engine, at node: Int) {
    let reading = simulation.clockReading(of: node)
    var previous = states[node].suspicions[...]
    var updated: [TrackedSuspicion] = []
    for suspicion in engine.openSuspicions {
      while let next = previous.first, next.key < suspicion.key { previous.removeFirst() }
      var tracked = TrackedSuspicion(
        key: suspicion.key,
        incarnation: suspicion.incarnation,
        firstAt: reading,
        engineFirstAt: suspicion.firstSuspectedAt,
        engineSecondAt: suspicion.secondSuspectedAt
      )
      if let known = previous.first, known.key == suspicion.key,
        known.incarnation == suspicion.incarnation
      {
        tracked = known
        tracked.engineFirstAt = suspicion.firstSuspectedAt
        tracked.engineSecondAt = suspicion.secondSuspectedAt
      }
      if tracked.secondAt == nil,
        let status = engine.status(of: suspicion.key),
        status.suspectedBy.count > 1
      {
        tracked.secondAt = reading
      }
      updated.append(tracked)
    }
    states[node].suspicions = updated
  }
}
