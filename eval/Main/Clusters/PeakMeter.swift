internal import GrapevineCore

/// Estimates each node's peak packets per second from periodic samples of its counter.
///
/// The peak is the largest increase between two samples that are at most a second apart. Samples
/// are 50 ms apart, so the peak can be too low by 50 ms worth of packets.
struct PeakMeter {
  private var samples: [(time: Instant, counts: [Int: Int])] = []
  private var peaks: [Int: Int] = [:]

  private static var sampleInterval: Duration { .milliseconds(50) }
  private static var window: TimeAmount { .seconds(1) }

  /// Returns whether the next sample is due.
  func isDue(_ now: Instant) -> Bool {
    samples.last.map { $0.time + PeakMeter.sampleInterval <= now } ?? true
  }

  /// Adds a sample of each node's total packet count.
  mutating func add(_ counts: [Int: Int], at now: Instant) {
    samples.append((now, counts))
    samples.removeAll { now.since($0.time) > PeakMeter.window }
    guard let oldest = samples.first else { return }
    for (node, count) in counts {
      // The counter of a node that started or restarted within the window begins at zero.
      let before = oldest.counts[node].map { $0 <= count ? $0 : 0 } ?? 0
      peaks[node] = max(peaks[node] ?? 0, count - before)
    }
  }

  /// Returns the highest number of packets that any of `nodes` sent within one second.
  func peak(of nodes: [Int]) -> Int? { nodes.compactMap { peaks[$0] }.max() }
}
