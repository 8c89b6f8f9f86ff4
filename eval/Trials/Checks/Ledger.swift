import GrapevineCore
import GrapevineSimulation

/// The ground truth of a run: all writes, each node's events, and all member status changes.
///
/// Checks compare engines against the ledger. The ledger reads some facts from an engine's own
/// counters and state as they happen: suspicions, down declarations, refutations, internal entries,
/// and whether the node has left.
final class Ledger: Recorder {
  @exclusivity(unchecked) var history = History()
  /// For each node, the view built from its process's events.
  @exclusivity(unchecked) var views = PerNode<ObserverView>()
  @exclusivity(unchecked) var statusLog = StatusLog()
  /// For each node, the index of its current instance in `history`.
  @exclusivity(unchecked) private var instances = PerNode<Int>()
  /// For each node, the members that it has reported as down since its last input.
  @exclusivity(unchecked) private var downMembers = PerNode<[MemberID]>()
  @exclusivity(unchecked) private var counts = PerNode<StatusCounters>()
  @exclusivity(unchecked) private var random: Xoshiro256

  /// An engine's status counters as of its previous input.
  private struct StatusCounters {
    var suspicions = 0
    var downDeclarations = 0
    var refutations = 0
    var key: MemberKey
    var incarnation: UInt64 = 0
    var hasLeft = false
  }

  init(seed: UInt64) {
    random = Xoshiro256(seed: ~seed)
  }

  /// Returns the write history of the node's current process.
  func instance(at node: Int) -> InstanceHistory { history[instances[node]] }

  /// The highest version that the node's process has written.
  func version(at node: Int) -> Version { history[instances[node]].version }

  /// Returns the members that the node has reported as down since its last input.
  func downMembers(at node: Int) -> [MemberID] { downMembers[node] }

  func view(_ identity: Int, at node: Int) -> MemberView { views[node][identity] }

  /// Records that a process has started.
  func recordStart(_ node: Int, _ engine: Engine) {
    instances.reset(node, history.add(engine.localID))
    views.reset(node, ObserverView())
    downMembers.reset(node, [])
    counts.reset(node, StatusCounters(key: engine.ownKey))
  }

  /// Records a successful update of a node's own state.
  func recordUpdate(_ node: Int, _ changes: [Change], reading: Instant) {
    history[instances[node]].apply(changes, now: reading)
  }

  /// Imports the writes that a node made on its own: expired keys and internal entries.
  ///
  /// - Returns: An unexpected change, if any, and the number of internal entries.
  func synchronize(_ node: Int, _ engine: Engine, reading: Instant) -> (
    unexpected: String?, internalCount: Version
  ) {
    history[instances[node]]
      .synchronize(with: engine.localMember(now: reading), now: reading)
  }

  /// Returns the node's own key that expires first, if it expires before `time`.
  func firstKey(of node: Int, dueBefore time: Instant) -> InstanceHistory.Key? {
    history[instances[node]].firstKey(dueBefore: time)
  }

  /// Records an engine's new suspicions, down declarations and refutations, and whether it left.
  func recordStatusChanges(of node: Int, _ engine: Engine) {
    if engine.node.outbox.metrics.accusationsOut != counts[node].suspicions {
      var unobserved = engine.node.outbox.metrics.accusationsOut - counts[node].suspicions
      counts[node].suspicions = engine.node.outbox.metrics.accusationsOut
      // A suspicion that was resolved in the same step no longer appears in any status.
      let own = engine.ownKey
      engine.forEachStatus { key, status in
        guard status.suspectedBy.contains(own) else { return }
        if statusLog.recordSuspicion(key, status.incarnation, by: own) { unobserved -= 1 }
      }
      if unobserved > 0 { statusLog.recordUnobservedSuspicions(unobserved, by: own) }
    }
    if engine.node.outbox.metrics.verdictsOut != counts[node].downDeclarations {
      counts[node].downDeclarations = engine.node.outbox.metrics.verdictsOut
      for id in downMembers[node] {
        guard let status = engine.status(of: MemberKey(id)) else { continue }
        statusLog.recordDown(MemberKey(id), status.incarnation)
      }
    }
    recordIncarnation(of: node, engine)
    if engine.hasLeft, !counts[node].hasLeft {
      counts[node].hasLeft = true
      statusLog.recordLeave(engine.ownKey)
    }
  }

  private func recordIncarnation(of node: Int, _ engine: Engine) {
    if engine.ownKey != counts[node].key {
      // Within one input, the node may have refuted under its previous identity and then changed
      // identity.
      let previous = counts[node].key
      if engine.node.outbox.metrics.refutations != counts[node].refutations {
        statusLog.recordIncarnation(previous, to: statusLog.incarnation(of: previous) + 1)
      }
      counts[node].key = engine.ownKey
      counts[node].incarnation = 0
    }
    counts[node].refutations = engine.node.outbox.metrics.refutations
    let incarnation = engine.ownIncarnation
    guard incarnation != counts[node].incarnation else { return }
    counts[node].incarnation = incarnation
    statusLog.recordIncarnation(engine.ownKey, to: incarnation)
  }

  /// Clears the node's down reports once its last input has been checked.
  func clearDownMembers(at node: Int) {
    if !downMembers[node].isEmpty { downMembers[node] = [] }
  }

  /// Reads a random member and one of its keys, as an application might at any time.
  func sampleMember(at node: Int, _ engine: Engine) -> MemberSample? {
    let known = views[node].known
    guard !known.isEmpty else { return nil }
    let index = known[random.index(known.count)]
    guard views[node][index].phase.isListed else { return nil }
    let identity = history.identities[index]
    let progress = engine.progress(of: identity.key)
    let keyCount = views[node][index].keyCount
    guard keyCount > 0, !identity.isAmbiguous else {
      return MemberSample(identity: index, progress: progress, key: nil)
    }
    let key = random.index(keyCount)
    guard views[node][index].isLive(key) else {
      return MemberSample(identity: index, progress: progress, key: nil)
    }
    let name = history.keyName(key, of: index)
    return MemberSample(
      identity: index,
      progress: progress,
      key: MemberSample.Key(
        index: key,
        name: name,
        reportedVersion: views[node][index].version(of: key),
        entry: engine.entry(name, of: identity.key)
      )
    )
  }
}

// MARK: Engine events
extension Ledger {
  func record(_ event: EngineEvent, by node: Int) {
    switch event {
    case .member(let event): record(event, by: node)
    case .generationRaised(let id): history.rename(instances[node], to: id)
    case .joinFinished, .leaveFinished, .replicationFinished, .reachabilityChecked, .superseded,
      .stateRefused, .replicationUnheard,
      .answersByStreamOnly, .wasPaused, .peerChanged, .lockGranted, .lockLost, .lockQueued, .detail,
      .message, .moved,
      .addressShared, .heardButNotReached, .mute, .joining:
      break
    }
  }

  private func record(_ event: Event, by node: Int) {
    switch event {
    case .joined(let id): show(id, at: node)
    case .replaced(let old, by: let new):
      hide(old, .replaced, at: node)
      show(new, at: node)
    case .down(let id):
      downMembers[node].append(id)
      setPhase(of: id, to: .down, at: node)
    case .up(let id), .leaving(let id): setPhase(of: id, to: .live, at: node)
    case .left(let id): setPhase(of: id, to: .left, at: node)
    case .expired(let id): hide(id, .expired, at: node)
    case .keySet(let id, let entry):
      guard let identity = history.unambiguousIndex(id),
        let index = history.instance(of: identity).keyIndex(matching: entry)
      else { return }
      views[node][identity].record(index, version: entry.version, isLive: true)
    case .keyDeleted(let id, let key, let version):
      guard let identity = history.unambiguousIndex(id),
        let index = history.instance(of: identity).keyIndex(of: key)
      else { return }
      views[node][identity].record(index, version: version, isLive: false)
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

  private func setPhase(of id: MemberID, to phase: MemberView.Phase, at node: Int) {
    guard let identity = history.identityIndex(of: id) else { return }
    views[node][identity].phase = phase
    if phase == .left { views[node][identity].hasLeft = true }
  }
}
