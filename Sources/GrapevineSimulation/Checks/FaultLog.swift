package import GrapevineCore

/// Records process lifetimes and faults, which checks use to evaluate reports that a member is
/// down.
///
/// All times are simulation time.
package struct FaultLog {
  /// The process that uses, or last used, an identity.
  package struct Instance {
    let node: Int
    let startedAt: UInt64
    /// When the process died, left or changed its identity, or nil if it is still a member.
    package var endedAt: UInt64?
    /// Whether an earlier process used the same identity.
    ///
    /// If so, the member status of the earlier process also applies to this process.
    package let isReused: Bool
  }

  private struct NodeFaults {
    /// Whether other members may be unable to reach the node or hear from it.
    var isCutOff = false
    var cutOffEnd: UInt64?
    var pausedSince: UInt64?
    var pauseEnd: UInt64?
    var pauseLength: UInt64 = 0
  }

  private var instances: [MemberID: Instance] = [:]
  /// For each node, the identity of its current or most recent process.
  private var identities: [MemberID] = []
  private var nodeFaults: [NodeFaults] = []
  private var isDegraded = false
  private var degradationEnd: UInt64?
  /// For each name, the last time that two processes used it simultaneously.
  private var nameConflicts: [NameKey: UInt64] = [:]

  package func instance(of id: MemberID) -> Instance? { instances[id] }

  /// Returns whether a process with this identity has ended, even if another now uses it.
  package func hasEnded(_ id: MemberID) -> Bool {
    instances[id].map { $0.endedAt != nil || $0.isReused } ?? true
  }

  /// Returns the identity of the node's current or most recent process.
  func identity(of node: Int) -> MemberID { identities[node] }

  mutating func recordStart(_ node: Int, as id: MemberID, at time: UInt64) {
    if node == identities.count {
      identities.append(id)
      nodeFaults.append(NodeFaults())
    } else {
      identities[node] = id
      // Past faults don't affect the new process, but an ongoing cut-off does.
      nodeFaults[node] = NodeFaults(isCutOff: nodeFaults[node].isCutOff)
    }
    instances[id] = Instance(
      node: node,
      startedAt: time,
      endedAt: nil,
      isReused: instances[id] != nil
    )
  }

  /// Records that a node's process is no longer a member under its identity.
  ///
  /// If there is a successor, the identity stays alive and passes to that node.
  mutating func recordEnd(_ node: Int, successor: Int?, at time: UInt64) {
    let id = identities[node]
    guard let instance = instances[id], instance.node == node, instance.endedAt == nil else {
      return
    }
    if let successor {
      instances[id] = Instance(node: successor, startedAt: time, endedAt: nil, isReused: true)
    } else {
      instances[id]?.endedAt = time
    }
  }

  mutating func recordNameConflict(_ name: String, at time: UInt64) {
    nameConflicts[NameKey(name: name)] = time
  }

  func lastNameConflict(_ name: String) -> UInt64? { nameConflicts[NameKey(name: name)] }
}

// MARK: Faults
extension FaultLog {
  mutating func setCutOff(_ node: Int, _ isCutOff: Bool, at time: UInt64) {
    if nodeFaults[node].isCutOff { nodeFaults[node].cutOffEnd = time }
    nodeFaults[node].isCutOff = isCutOff
  }

  mutating func setDegraded(_ isDegraded: Bool, at time: UInt64) {
    if self.isDegraded { degradationEnd = time }
    self.isDegraded = isDegraded
  }

  mutating func recordPause(_ node: Int, at time: UInt64) {
    nodeFaults[node].pausedSince = time
  }

  /// Records the end of a pause.
  ///
  /// A pause no longer than `limit` is forgotten, because it can't explain a down report.
  mutating func recordResume(_ node: Int, at time: UInt64, limit: UInt64) {
    if let since = nodeFaults[node].pausedSince, time - since > limit {
      nodeFaults[node].pauseEnd = time
      nodeFaults[node].pauseLength = time - since
    }
    nodeFaults[node].pausedSince = nil
  }

  /// Returns when the node was last cut off: `time` if it still is, or nil if it never was.
  package func lastCutOff(_ node: Int, at time: UInt64) -> UInt64? {
    nodeFaults[node].isCutOff ? time : nodeFaults[node].cutOffEnd
  }

  /// When the node's last long pause ended; nil if it had none.
  package func lastPause(_ node: Int) -> UInt64? { nodeFaults[node].pauseEnd }

  /// Returns the length of the node's last long pause if it ended at or after `moment`, else zero.
  func lengthOfPause(_ node: Int, endedSince moment: UInt64) -> UInt64 {
    guard let end = nodeFaults[node].pauseEnd, end >= moment else { return 0 }
    return nodeFaults[node].pauseLength
  }

  /// Returns when the network-wide conditions were last worse than members must tolerate.
  package func lastDegraded(at time: UInt64) -> UInt64? { isDegraded ? time : degradationEnd }
}
