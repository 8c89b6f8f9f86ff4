/// Tracks this node's changes from their submission until a collector's push brings them back.
///
/// If no copy comes back, all collectors of that turn have failed, and only this node has them.
struct Submissions: Sendable {
  /// Changes of which every copy went to another member.
  struct Awaited: Sendable {
    let base: Version
    var end: Version
    let turn: UInt32
    let timeout: TimeAmount
  }

  /// The version before the first change that may still wait at a collector.
  private var base: Version?
  private var awaited: Awaited?
  private(set) var dueAt: Instant = .never

  /// Returns how long a change takes to a collector, through its wait, and back in two hops.
  static func timeout(roundTrip: TimeAmount) -> TimeAmount {
    roundTrip + roundTrip.half + 2 * Collector.delay + RoundTrip.noise
  }

  mutating func add(since base: Version) { self.base = self.base ?? base }

  mutating func expect(_ changes: Awaited, now: Instant) {
    guard awaited != nil else {
      return (awaited, dueAt) = (changes, now.advanced(by: changes.timeout))
    }
    awaited?.end = changes.end
  }

  /// Records that a collector has pushed the changes up to a version.
  mutating func recordReturn(of version: Version, turn: UInt32, now: Instant) {
    base = base.map { max($0, version) }
    guard let changes = awaited, version > changes.base else { return }
    guard version < changes.end else { return (awaited, dueAt) = (nil, .never) }
    awaited = Awaited(base: version, end: changes.end, turn: turn, timeout: changes.timeout)
    dueAt = now.advanced(by: changes.timeout)
  }

  /// Returns the changes that no collector has pushed in time, and stops waiting for them.
  mutating func takeOverdue() -> Awaited? {
    dueAt = .never
    return awaited.take()
  }

  /// Forgets all submissions, and returns the version before the first that may still wait.
  @discardableResult
  mutating func end() -> Version? { exchange(&self, with: Submissions()).base }
}
