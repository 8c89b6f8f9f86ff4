import GrapevineCore

/// The ground truth of a run: all writes, each node's events, and all member status changes.
///
/// Checks compare engines against the ledger. Some facts come from an engine's own counters and
/// state at the time: its suspicions, down declarations, refutations, leave and internal entries.
final class Ledger {
  @exclusivity(unchecked) var history = History()
  /// For each node, the view built from its process's events.
  @exclusivity(unchecked) var views = PerNode<ObserverView>()
  @exclusivity(unchecked) var testimony = Testimony()
  /// For each node, the index of its current instance in `history`.
  @exclusivity(unchecked) private var lives = PerNode<Int>()
  /// For each node, the members that it has reported as down since its last input.
  @exclusivity(unchecked) private var downs = PerNode<[MemberID]>()
  @exclusivity(unchecked) private var counts = PerNode<WordCount>()
  @exclusivity(unchecked) private var random: Xoshiro256

  /// An engine's status counters as of its previous input.
  private struct WordCount {
    var accusations = 0
    var verdicts = 0
    var refutations = 0
    var key: MemberKey
    var incarnation: UInt64 = 0
    var hasLeft = false
  }

  init(seed: UInt64) {
    random = Xoshiro256(seed: ~seed)
  }

  /// Returns the write history of the node's current process.
  func life(at node: Int) -> Life { history[lives[node]] }

  /// The highest version that the node's process has written.
  func version(at node: Int) -> Version { history[lives[node]].version }

  /// Returns the members that the node has reported as down since its last input.
  func downs(at node: Int) -> [MemberID] { downs[node] }

  func view(_ identity: Int, at node: Int) -> MemberView { views[node][identity] }

  /// Records that a process has started.
  func started(_ node: Int, _ engine: Engine) {
    lives.begin(node, history.add(engine.localID))
    views.begin(node, ObserverView())
    downs.begin(node, [])
    counts.begin(node, WordCount(key: engine.ownKey))
  }

  /// Records a successful update of a node's own state.
  func wrote(_ node: Int, _ changes: [Change], reading: Instant) {
    for change in changes { history[lives[node]].apply(change, now: reading) }
  }

  /// Imports the writes that a node made on its own: expired keys and internal entries.
  ///
  /// - Returns: A description of an unexpected change, or nil if there was none.
  func synchronize(
    _ node: Int,
    _ engine: Engine,
    reading: Instant,
    mayHoldInternal: Bool
  ) -> String? {
    history[lives[node]]
      .synchronize(
        with: engine.localMember(now: reading),
        now: reading,
        mayHoldInternal: mayHoldInternal
      )
  }

  /// Returns the node's own key that expires first, if it expires before `time`.
  func firstKey(of node: Int, dueBefore time: Instant) -> Life.Key? {
    history[lives[node]].firstKey(dueBefore: time)
  }

  /// Records an engine's suspicions, down declarations, refutations and leave since the last call.
  func noteWords(of node: Int, _ engine: Engine) {
    if engine.node.outbox.metrics.accusationsOut != counts[node].accusations {
      var unseen = engine.node.outbox.metrics.accusationsOut - counts[node].accusations
      counts[node].accusations = engine.node.outbox.metrics.accusationsOut
      // A suspicion that was resolved in the same step no longer appears in any status.
      let own = engine.ownKey
      engine.forEachStatus { key, status in
        guard status.suspectedBy.contains(own) else { return }
        if testimony.accused(key, status.incarnation, by: own) { unseen -= 1 }
      }
      if unseen > 0 { testimony.accusedUnseen(unseen, by: own) }
    }
    if engine.node.outbox.metrics.verdictsOut != counts[node].verdicts {
      counts[node].verdicts = engine.node.outbox.metrics.verdictsOut
      for id in downs[node] {
        guard let status = engine.status(of: MemberKey(id)) else { continue }
        testimony.judged(MemberKey(id), status.incarnation)
      }
    }
    noteIncarnation(of: node, engine)
    if engine.hasLeft, !counts[node].hasLeft {
      counts[node].hasLeft = true
      testimony.left(engine.ownKey)
    }
  }

  private func noteIncarnation(of node: Int, _ engine: Engine) {
    if engine.ownKey != counts[node].key {
      // The input that changed its identity may first have made it refute under the previous one.
      let former = counts[node].key
      if engine.node.outbox.metrics.refutations != counts[node].refutations {
        testimony.raised(former, to: testimony.incarnation(of: former) + 1)
      }
      counts[node].key = engine.ownKey
      counts[node].incarnation = 0
    }
    counts[node].refutations = engine.node.outbox.metrics.refutations
    let incarnation = engine.ownIncarnation
    guard incarnation != counts[node].incarnation else { return }
    counts[node].incarnation = incarnation
    testimony.raised(engine.ownKey, to: incarnation)
  }

  /// Clears the node's down reports once its last input has been checked.
  func forgetDowns(at node: Int) {
    if !downs[node].isEmpty { downs[node] = [] }
  }

  /// Reads a random member and one of its keys, as an application might at any time.
  func draw(at node: Int, _ engine: Engine) -> Reading? {
    let known = views[node].known
    guard !known.isEmpty else { return nil }
    let index = known[random.index(known.count)]
    guard views[node][index].phase.isShown else { return nil }
    let identity = history.identities[index]
    let progress = engine.progress(of: identity.key)
    let keyCount = views[node][index].keyCount
    guard keyCount > 0, !identity.isAmbiguous else {
      return Reading(identity: index, progress: progress, key: nil)
    }
    let key = random.index(keyCount)
    guard views[node][index].isLive(key) else {
      return Reading(identity: index, progress: progress, key: nil)
    }
    let name = history.keyName(key, of: index)
    return Reading(
      identity: index,
      progress: progress,
      key: Reading.Key(
        index: key,
        name: name,
        told: views[node][index].version(of: key),
        entry: engine.entry(name, of: identity.key)
      )
    )
  }
}

// MARK: Engine events
extension Ledger {
  func take(_ event: EngineEvent, by node: Int) {
    switch event {
    case .member(let event): take(event, by: node)
    case .generationRaised(let id): history.rename(lives[node], to: id)
    case .joinFinished, .leaveFinished, .spreadFinished, .reachFinished, .superseded, .stateRefused,
      .answersByStreamOnly, .wasPaused, .peerChanged, .lockGranted, .lockLost, .lockQueued, .detail,
      .message, .moved,
      .addressShared, .heardButNotReached, .damped:
      break
    }
  }

  private func take(_ event: Event, by node: Int) {
    switch event {
    case .joined(let id): show(id, at: node)
    case .replaced(let old, by: let new):
      hide(old, .replaced, at: node)
      show(new, at: node)
    case .down(let id):
      downs[node].append(id)
      move(id, to: .down, at: node)
    case .up(let id), .leaving(let id): move(id, to: .live, at: node)
    case .left(let id): move(id, to: .left, at: node)
    case .expired(let id): hide(id, .expired, at: node)
    case .keySet(let id, let entry):
      guard let identity = history.judgeable(id),
        let index = history.life(of: identity).keyIndex(thatWrote: entry)
      else { return }
      views[node][identity].note(index, version: entry.version, isLive: true)
    case .keyDeleted(let id, let key, let version):
      guard let identity = history.judgeable(id),
        let index = history.life(of: identity).keyIndex(of: key)
      else { return }
      views[node][identity].note(index, version: version, isLive: false)
    case .nameConflict: break
    }
  }

  private func show(_ id: MemberID, at node: Int) {
    guard let identity = history.identityIndex(of: id) else { return }
    let nameIndex = history.identities[identity].nameIndex
    views[node].show(identity, nameIndex, generation: id.generation)
  }

  private func hide(_ id: MemberID, _ phase: MemberView.Phase, at node: Int) {
    guard let identity = history.identityIndex(of: id) else { return }
    views[node].hide(identity, history.identities[identity].nameIndex, phase)
  }

  private func move(_ id: MemberID, to phase: MemberView.Phase, at node: Int) {
    guard let identity = history.identityIndex(of: id) else { return }
    views[node][identity].phase = phase
    if phase == .left { views[node][identity].hasLeft = true }
  }
}
