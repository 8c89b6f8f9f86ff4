internal import GrapevineCore

/// Finds ghosts: members that a node still lists although they should have expired.
struct GhostHunt {
  /// How long a member may stay listed after it was first reported as gone.
  let patience: Duration
  private var ends: [MemberID: Instant] = [:]
  private var seenReports = 0
  var found: Set<MemberID> = []

  init(patience: Duration) {
    self.patience = patience
  }

  /// Records that a member was reported as gone, keeping the earliest time.
  mutating func noteEnd(_ member: MemberID, at time: Instant) {
    ends[member] = min(ends[member] ?? time, time)
  }

  /// Adds members that any of `nodes` lists past the grace period to ``found``.
  mutating func look(at nodes: [Int], of cluster: any Cluster, _ deaths: Deaths) {
    let reports = cluster.downReports
    for report in reports.dropFirst(seenReports) where deaths.time(of: report.member) != nil {
      noteEnd(report.member, at: report.time)
    }
    seenReports = reports.count
    let now = cluster.now
    for member in nodes.flatMap(cluster.members(at:)) {
      if let end = ends[member.id], end + patience < now { found.insert(member.id) }
    }
  }
}
