import GrapevineCore

/// Finds the load at which a service's requests spend a third of their spare time in queues.
///
/// Those queues lie inside the handlers, such as a pool of database connections. They show as the
/// difference between the times of requests on a busy and on an idle server. A time counts as a
/// fraction of the request's timeout.
struct LoadLimit {
  private var idleTime: Double?
  private var busy: (time: Double, load: Double, timeout: Double)?
  private var expiresAt: Instant = .zero

  /// The number of open requests below which a server is idle, and refuses nothing.
  static let idleCount: Int = 4

  /// Returns whether a request has the time to wait; so new requests come before retried ones.
  func admits(load: Int, timeout: TimeAmount, now: Instant) -> Bool {
    guard now < expiresAt, let idleTime, let busy else { return true }
    let (queueing, target) = (busy.time - idleTime, max(0.1, (1 - idleTime) / 3))
    // A smaller difference may be chance, and would predict nothing about a burst.
    guard queueing >= target / 2 else { return true }
    let expectedWait = queueing * busy.timeout * Double(load) / busy.load
    return expectedWait < target * Double(timeout.nanoseconds)
  }

  /// Records a handler's time; `load` is what its request found, or nil if the server was idle.
  mutating func record(_ time: TimeAmount, of timeout: TimeAmount, load: Int?, now: Instant) {
    func average(_ old: Double, _ new: Double) -> Double { old + (new - old) / 8 }
    let length = Double(max(1, timeout.nanoseconds))
    let time = min(1, Double(time.nanoseconds) / length)
    guard let load else { return idleTime = average(idleTime ?? time, time) }
    let old = busy ?? (idleTime ?? time, 0, length)
    busy = (average(old.time, time), average(old.load, Double(load)), average(old.timeout, length))
    expiresAt = now.advanced(by: timeout.half)
  }

  /// Lifts the limit, because no request is open.
  mutating func reset() { busy = nil }
}
