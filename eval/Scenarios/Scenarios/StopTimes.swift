internal import GrapevineCore

/// Records when each process stopped, to distinguish correct `down` events from false positives.
struct StopTimes {
  private var times: [MemberID: Instant] = [:]

  /// Records that a node stops, or starts to leave, at the current time.
  mutating func record(_ node: Int, of cluster: any Cluster) {
    times[cluster.id(of: node)] = cluster.now
  }

  func time(of member: MemberID) -> Instant? { times[member] }

  /// Returns the reports about members that were still running at the time.
  func falsePositives(in reports: [DownReport]) -> [DownReport] {
    reports.filter { report in times[report.member].map { report.time < $0 } ?? true }
  }
}
