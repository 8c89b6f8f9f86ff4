internal import GrapevineCore

/// Finds ghosts: members that a node still lists although they should have expired.
struct GhostDetector {
  /// How long a member may stay listed after it was first reported as gone.
  let gracePeriod: Duration
  private var goneSince: [MemberID: Instant] = [:]
  private var processedReportCount = 0
  var found: Set<MemberID> = []

  init(gracePeriod: Duration) {
    self.gracePeriod = gracePeriod
  }

  /// Records that a member was reported as gone, keeping the earliest time.
  mutating func recordGone(_ member: MemberID, at time: Instant) {
    goneSince[member] = min(goneSince[member] ?? time, time)
  }

  /// Adds a member to ``found`` if any of `nodes` still lists it after the grace period.
  mutating func scan(_ nodes: [Int], of cluster: any Cluster, _ stopTimes: StopTimes) {
    let reports = cluster.downReports
    for report in reports.dropFirst(processedReportCount)
    where stopTimes.time(of: report.member) != nil {
      recordGone(report.member, at: report.time)
    }
    processedReportCount = reports.count
    let now = cluster.now
    for member in nodes.flatMap(cluster.members(at:)) {
      if let end = goneSince[member.id], end + gracePeriod < now { found.insert(member.id) }
    }
  }
}
