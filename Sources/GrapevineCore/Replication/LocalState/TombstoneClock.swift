/// Tracks the age of this node's key tombstones, and decides which of them may be dropped.
struct TombstoneClock: Sendable {
  private var times: [(version: Version, at: Instant)] = []

  init() {}

  /// Records that the latest change to `state` created a tombstone.
  mutating func recordTombstone(_ state: VersionedState, at time: Instant) {
    if times.count > 2 * state.tombstoneCount + 1_024 { removeStale(state) }
    times.append((state.version, time))
  }

  /// Returns the version up to which to compact `state`.
  ///
  /// Returns nil unless at least `threshold` tombstones are at least `age` old.
  mutating func compactionBound(
    for state: VersionedState,
    threshold: Int,
    age: TimeAmount,
    now: Instant
  ) -> Version? {
    guard state.tombstoneCount >= threshold, times.count >= threshold,
      now.since(times[threshold - 1].at) >= age
    else { return nil }
    removeStale(state)
    let aged = times.prefix { now.since($0.at) >= age }
    guard aged.count >= threshold, let last = aged.last else { return nil }
    times.removeFirst(aged.count)
    return last.version
  }

  /// Removes the times of tombstones that were dropped or overwritten.
  private mutating func removeStale(_ state: VersionedState) {
    times.removeAll { state.entry(at: $0.version)?.isDeleted != true }
  }
}
