import GrapevineTransport

/// A blocking sleep, for threads outside the concurrency pool.
enum RawPause {
  static func wait(_ duration: Duration) {
    let gate = Locked(false)
    _ = gate.wait(atMost: duration) { $0 ? () : nil }
  }
}
