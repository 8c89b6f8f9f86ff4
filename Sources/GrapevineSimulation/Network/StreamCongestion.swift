/// The congestion window of one direction of a simulated TCP connection, as in Reno.
///
/// A chunk that finds a queue full isn't lost, but halves the window as a loss would.
struct StreamCongestion {
  /// The number of bytes that may be unacknowledged.
  private(set) var window: Int = 10 * Self.segmentSize
  private var isInSlowStart: Bool = true
  /// The time at which the chunk that last found a queue full arrives.
  private var recoveryEnd: UInt64 = 0

  /// The payload size of one TCP segment, in bytes.
  static var segmentSize: Int { 1_448 }

  /// The largest chunk, so that a window leaves in several bursts.
  var chunkSizeLimit: Int { max(Self.segmentSize, window / 8) }

  mutating func recordAcknowledged(_ count: Int, limit: Int, now: UInt64) {
    guard now >= recoveryEnd else { return }
    window = min(limit, window + (isInSlowStart ? count : Self.segmentSize * count / window))
  }

  mutating func recordOverflow(arrival: UInt64, now: UInt64) {
    guard now >= recoveryEnd else { return }
    (window, isInSlowStart, recoveryEnd) = (max(2 * Self.segmentSize, window / 2), false, arrival)
  }
}
