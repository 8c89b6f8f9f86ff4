import GrapevineCore

/// Records process lifetimes and faults, which checks use to evaluate reports that a member is
/// down.
///
/// All times are simulation time.
struct FaultLog {
  /// The process that uses, or last used, an identity.
  struct Life {
    let node: Int
    let began: UInt64
    /// When the process died, left or changed its identity, or nil if it is still a member.
    var ended: UInt64?
    /// Whether another process used the identity before, so that its status affects this one too.
    let isReused: Bool
  }

  private struct Trouble {
    /// Whether other members may be unable to reach the node or hear from it.
    var isCutOff = false
    var cutOffEnd: UInt64?
    var pausedSince: UInt64?
    var pauseEnd: UInt64?
    var pauseLength: UInt64 = 0
  }

  private var lives: [MemberID: Life] = [:]
  /// For each node, the identity of its current or most recent process.
  private var identities: [MemberID] = []
  private var troubles: [Trouble] = []
  private var isWild = false
  private var wildEnd: UInt64?
  /// For each name, the last time that two processes used it simultaneously.
  private var rivalries: [NameKey: UInt64] = [:]

  func life(of id: MemberID) -> Life? { lives[id] }

  /// Returns whether a process with this identity has ended, even if another now uses it.
  func hasEnded(_ id: MemberID) -> Bool { lives[id].map { $0.ended != nil || $0.isReused } ?? true }

  /// Returns the identity of the node's current or most recent process.
  func identity(of node: Int) -> MemberID { identities[node] }

  mutating func started(_ node: Int, as id: MemberID, at time: UInt64) {
    if node == identities.count {
      identities.append(id)
      troubles.append(Trouble())
    } else {
      identities[node] = id
      // Past faults don't affect the new process, but an ongoing cut-off does.
      troubles[node] = Trouble(isCutOff: troubles[node].isCutOff)
    }
    lives[id] = Life(node: node, began: time, ended: nil, isReused: lives[id] != nil)
  }

  /// Records that a node's process is no longer a member under its identity.
  ///
  /// If there is a successor, the identity stays alive and passes to that node.
  mutating func ended(_ node: Int, heir: Int?, at time: UInt64) {
    let id = identities[node]
    guard let life = lives[id], life.node == node, life.ended == nil else { return }
    if let heir {
      lives[id] = Life(node: heir, began: time, ended: nil, isReused: true)
    } else {
      lives[id]?.ended = time
    }
  }

  mutating func noteRivalry(_ name: String, at time: UInt64) {
    rivalries[NameKey(name: name)] = time
  }

  func lastRivalry(_ name: String) -> UInt64? { rivalries[NameKey(name: name)] }
}

// MARK: Faults
extension FaultLog {
  mutating func setCutOff(_ node: Int, _ isCutOff: Bool, at time: UInt64) {
    if troubles[node].isCutOff { troubles[node].cutOffEnd = time }
    troubles[node].isCutOff = isCutOff
  }

  mutating func setWild(_ isWild: Bool, at time: UInt64) {
    if self.isWild { wildEnd = time }
    self.isWild = isWild
  }

  mutating func paused(_ node: Int, at time: UInt64) {
    troubles[node].pausedSince = time
  }

  /// Records the end of a pause, unless it lasted at most `limit` and so excuses nothing.
  mutating func resumed(_ node: Int, at time: UInt64, limit: UInt64) {
    if let since = troubles[node].pausedSince, time - since > limit {
      troubles[node].pauseEnd = time
      troubles[node].pauseLength = time - since
    }
    troubles[node].pausedSince = nil
  }

  /// Returns when the node was last cut off: `time` if it still is, or nil if it never was.
  func lastCutOff(_ node: Int, at time: UInt64) -> UInt64? {
    troubles[node].isCutOff ? time : troubles[node].cutOffEnd
  }

  /// When the node's last long pause ended; nil if it had none.
  func lastPause(_ node: Int) -> UInt64? { troubles[node].pauseEnd }

  /// Returns the length of the node's last long pause if it ended at or after `moment`, else zero.
  func lengthOfPause(_ node: Int, endedSince moment: UInt64) -> UInt64 {
    guard let end = troubles[node].pauseEnd, end >= moment else { return 0 }
    return troubles[node].pauseLength
  }

  /// Returns when the network-wide conditions were last worse than members must tolerate.
  func lastWild(at time: UInt64) -> UInt64? { isWild ? time : wildEnd }
}
