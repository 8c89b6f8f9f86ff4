/// Remembers the instances that have gone without leaving, to find members in a crash loop.
struct Crashes: Sendable {
  private struct Crash: Sendable {
    let key: MemberKey
    let name: String
    let endpoint: Endpoint
    let time: Instant
  }

  /// Oldest first.
  private var crashes: [Crash] = []

  private static var limit: Int { 128 }
  /// The fewest crashes that are a loop, and the time within which they must happen.
  private static var loop: (count: Int, time: TimeAmount) { (3, .seconds(900)) }
  /// The time without a crash that ends a loop; Kubernetes waits up to 300 s before a restart.
  private static var calmTime: TimeAmount { .seconds(360) }

  var isEmpty: Bool { crashes.isEmpty }

  mutating func record(_ member: MemberRecord, now: Instant) {
    forget(member.key)
    if crashes.count == Self.limit { crashes.removeFirst() }
    crashes.append(
      Crash(key: member.key, name: member.id.name, endpoint: member.endpoint, time: now)
    )
  }

  /// Forgets an instance that has turned out to run, or to have left.
  mutating func forget(_ key: MemberKey) { crashes.removeAll { $0.key == key } }

  mutating func expire(now: Instant) {
    crashes.removeAll { now.since($0.time) >= Self.loop.time }
    crashes.releaseSpareCapacity()
  }

  /// Returns a problem for each name or address that keeps crashing.
  func problems(now: Instant) -> [Problem] {
    let byName = Dictionary(grouping: crashes, by: \.name)
    let byAddress = Dictionary(grouping: crashes, by: \.endpoint)
    func isLoop(_ series: [Crash]?) -> Bool {
      guard let series, let last = series.last else { return false }
      return series.count >= Self.loop.count && now.since(last.time) < Self.calmTime
    }
    // If each instance has another name, the address stands for them.
    let subjects: [String] = crashes.compactMap {
      isLoop(byName[$0.name]) ? $0.name : isLoop(byAddress[$0.endpoint]) ? "\($0.endpoint)" : nil
    }
    return Set(subjects).sorted().map {
      Problem(.restarts, $0, cause: "the member's process keeps ending without leaving")
    }
  }
}
