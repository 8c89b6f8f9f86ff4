import GrapevineCore

/// Checks that a node declares a member down only after enough suspicions have lasted long enough.
///
/// The check tracks by itself when each node learned of the first and second suspecting observer.
/// It trusts the engine's count of down declarations and pauses, the time it last heard from a
/// member, and whether another member could have confirmed a suspicion.
package final class CorroborationCheck: Check {
  package override class var name: String { "corroboration" }
  package override class var reason: String {
    "a node declares a silent member down only after two observers have suspected it "
      + "for suspicionGrace, or one for loneAccuserGrace, or one for suspicionGrace if no other "
      + "member could confirm it"
  }

  private struct Watch {
    let key: MemberKey
    let incarnation: UInt64
    /// The local time at which the check first saw that the node knew of a suspecting observer.
    let firstAt: Instant
    /// The local time at which the check first saw that the node knew of a second one.
    var secondAt: Instant?
    /// The engine's own time for the first suspicion.
    ///
    /// The engine's times are later if the node has since paused, been declared down or heard from
    /// the member.
    var ownFirstAt: Instant
    var ownSecondAt: Instant?
  }

  private struct State {
    var watches: [Watch] = []
    var verdictCount = 0
    var pauseCount = 0
  }

  private var states = PerNode<State>()

  override func started(_ node: Int) {
    states.begin(node, State())
  }

  override func took(_ input: Input, _ engine: Engine, at node: Int) {
    let count = engine.node.outbox.detections.silence
    if count != states[node].verdictCount {
      judge(input, engine, at: node, verdictCount: count - states[node].verdictCount)
      states[node].verdictCount = count
    }
    if engine.suspectedCount > 0 || !states[node].watches.isEmpty { watch(engine, at: node) }
    states[node].pauseCount = engine.node.outbox.metrics.pauses
  }

  /// Requires that at least `downCount` of the members reported as down were corroborated.
  private func judge(_ input: Input, _ engine: Engine, at node: Int, verdictCount: Int) {
    guard case .deadline = input else {
      return fail(node, "declared a member down before any deadline")
    }
    let downs = simulation.ledger.downs(at: node)
    let corroborated = downs.count { isCorroborated($0, engine, at: node) }
    guard corroborated < verdictCount else { return }
    fail(
      node,
      "reported \(downs) as down, \(verdictCount) by its own decision, but only \(corroborated) "
        + "had been suspected for long enough"
    )
  }

  private func isCorroborated(_ id: MemberID, _ engine: Engine, at node: Int) -> Bool {
    let key = MemberKey(id)
    guard let watch = states[node].watches.first(where: { $0.key == key }) else { return false }
    let configuration = simulation.nodes[node].configuration
    let interval = configuration.interval.wholeNanoseconds
    let reading = simulation.clockReading(of: node)
    let grace = interval * UInt64(configuration.suspicionGrace)
    // A pause shifts the engine's timestamps, so skip this test right after a pause.
    let hasPaused = engine.node.outbox.metrics.pauses != states[node].pauseCount
    guard hasPaused || engine.heardAt(key) <= watch.ownSecondAt ?? watch.ownFirstAt else {
      return false
    }
    if let secondAt = watch.secondAt, reading.since(secondAt) >= grace { return true }
    let silence = reading.since(watch.firstAt)
    if silence >= interval * UInt64(configuration.loneAccuserGrace) { return true }
    guard silence >= grace else { return false }
    if hasPaused { return true }
    let shortlyBefore = Instant(
      nanoseconds: watch.ownFirstAt.since(Instant(nanoseconds: 2 * interval))
    )
    return !engine.hasOtherJudge(than: key, heardSince: shortlyBefore)
  }

  /// Updates the tracked suspicions from the node's open suspicions.
  private func watch(_ engine: Engine, at node: Int) {
    let reading = simulation.clockReading(of: node)
    var former = states[node].watches[...]
    var watches: [Watch] = []
    for suspicion in engine.openSuspicions {
      while let next = former.first, next.key < suspicion.key { former.removeFirst() }
      var watch = Watch(
        key: suspicion.key,
        incarnation: suspicion.incarnation,
        firstAt: reading,
        ownFirstAt: suspicion.firstAt,
        ownSecondAt: suspicion.secondAt
      )
      if let known = former.first, known.key == suspicion.key,
        known.incarnation == suspicion.incarnation
      {
        watch = known
        watch.ownFirstAt = suspicion.firstAt
        watch.ownSecondAt = suspicion.secondAt
      }
      if watch.secondAt == nil,
        let status = engine.status(of: suspicion.key),
        status.suspectedBy.count > 1
      {
        watch.secondAt = reading
      }
      watches.append(watch)
    }
    states[node].watches = watches
  }
}
