import GrapevineSimulation
import GrapevineCore

extension Swarm {
  /// Counts of a randomized run's actions, faults and engine events, used to measure coverage.
  struct Coverage: Sendable, Hashable {
    // MARK: Actions and faults
    var starts = 0
    var restarts = 0
    var writes = 0
    var refusedWrites = 0
    var refusedKeys = 0
    var newMembers = 0
    var duplicates = 0
    var crashes = 0
    var hostCrashes = 0
    var addressChanges = 0
    var clockRollbacks = 0
    var pauses = 0
    var leaves = 0
    var partitions = 0
    var oneWayPartitions = 0
    var swizzles = 0
    var cuts = 0
    var linkRules = 0
    var blackHoles = 0
    var resets = 0
    var proxies = 0
    var rejections = 0
    var conditionChanges = 0
    var finalCrashes = 0
    /// Fault-free periods in which no node's state changed.
    var idlePeriods = 0
    // MARK: Engine events
    var raisedGenerations = 0
    var nameConflicts = 0
    var supersessions = 0
    var deletions = 0
    var replacements = 0
    var recoveries = 0
    var expiries = 0
    var rejoins = 0
    var evictedTombstones = 0
    var refusedStates = 0
    var leaveAnnouncements = 0
    var completedReplications = 0
    var incompleteReplications = 0
    var streamOnly = 0
    var exits = 0
    var failedJoins = 0
    var unacknowledgedLeaves = 0
  }
}

/// Updates a ``Swarm``'s coverage counts from engine events.
final class CoverageRecorder {
  var coverage = Swarm.Coverage()
  /// For each node, the members that it has forgotten.
  private var forgotten: [[MemberID]] = []
  /// For each node, the forgotten members that still have a member tombstone, oldest first.
  private var tombstones: [[MemberID]] = []
  private let tombstoneLimit: Int
  private let countsEvictions: Bool

  init(_ configuration: GossipConfiguration) {
    tombstoneLimit = configuration.memberTombstoneLimit
    countsEvictions =
      configuration.memberTombstoneLifetime == GossipConfiguration().memberTombstoneLifetime
  }

  /// Counts a process start and resets the node's state.
  func recordStart(_ node: Int) {
    coverage.starts += 1
    while forgotten.count <= node {
      forgotten.append([])
      tombstones.append([])
    }
    forgotten[node] = []
    tombstones[node] = []
  }

  private func addTombstone(_ id: MemberID, at node: Int) {
    forgotten[node].append(id)
    tombstones[node].removeAll { $0 == id }
    tombstones[node].append(id)
    // Count evictions only with the default tombstone lifetime. With a short lifetime, an eviction
    // can't be distinguished from an expiry.
    guard countsEvictions, tombstones[node].count > tombstoneLimit else { return }
    tombstones[node].removeFirst()
    coverage.evictedTombstones += 1
  }

  func observe(_ observed: ObservedEvent) {
    let node = observed.node
    switch observed.event {
    case .generationRaised: coverage.raisedGenerations += 1
    case .superseded: coverage.supersessions += 1
    case .detail(.down(_, by: .exit)): coverage.exits += 1
    case .answersByStreamOnly: coverage.streamOnly += 1
    case .member(.nameConflict): coverage.nameConflicts += 1
    case .member(.keyDeleted): coverage.deletions += 1
    case .member(.leaving): coverage.leaveAnnouncements += 1
    case .member(.up): coverage.recoveries += 1
    case .member(.replaced(let id, _)):
      coverage.replacements += 1
      addTombstone(id, at: node)
    case .member(.expired(let id)):
      coverage.expiries += 1
      addTombstone(id, at: node)
    case .member(.joined(let id)):
      guard node < forgotten.count, forgotten[node].contains(id) else { return }
      coverage.rejoins += 1
      tombstones[node].removeAll { $0 == id }
    case .replicationFinished(_, let missing):
      coverage.completedReplications += missing.isEmpty ? 1 : 0
      coverage.incompleteReplications += missing.isEmpty ? 0 : 1
    case .replicationUnheard: coverage.incompleteReplications += 1
    case .joinFinished(_, .failed): coverage.failedJoins += 1
    case .leaveFinished(let asked, let acknowledged):
      if !asked.isEmpty, acknowledged.isEmpty { coverage.unacknowledgedLeaves += 1 }
    case .stateRefused(_, limit: "remoteStateLimit"): coverage.refusedStates += 1
    case .member, .joinFinished, .reachabilityChecked, .stateRefused, .wasPaused, .peerChanged,
      .lockGranted, .lockLost, .lockQueued, .detail, .message, .moved, .addressShared,
      .heardButNotReached,
      .mute, .joining:
      break
    }
  }
}
