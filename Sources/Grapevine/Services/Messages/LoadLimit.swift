import GrapevineCore

/// Refuses requests that would spend their time in a queue inside the handlers.
///
/// Such a queue, as for a pool of database connections, makes a handler's time proportional to the
/// load that it found. Refusals begin when that predicts timeouts, and then keep the queue at half
/// of a request's spare time. All times are in nanoseconds.
struct LoadLimit {
  /// The time of the slower requests on an idle server.
  private var idleTime: Double?
  private var busy: (time: Double, load: Double, timeout: Double) = (0, 0, 0)
  /// When `busy` is too old to predict anything.
  private var expiresAt: Instant = .zero
  private var refusesUntil: Instant = .zero

  /// The number of open requests below which a server is idle, and refuses nothing.
  static let idleCount: Int = 4
  /// A handler that takes less has answered from memory, and says nothing about the queue.
  private static let memoryTime: TimeAmount = .milliseconds(1)
  /// The longest time for which a measurement predicts anything.
  private static let lifetime: TimeAmount = .seconds(10)

  /// Returns whether a request has the time to wait; so new requests come before retried ones.
  mutating func admits(load: Int, timeout: TimeAmount, now: Instant) -> Bool {
    guard now < expiresAt, let idleTime else { return true }
    let (work, limit) = (busy.time * Double(load), Double(timeout.nanoseconds))
    if now >= refusesUntil {
      // Both the time and the load vary by chance, which must not start the refusals.
      let hasQueue = busy.time - idleTime >= max(busy.timeout / 2, busy.timeout - idleTime) / 10
      guard hasQueue, work / (busy.load + 2 * busy.load.squareRoot()) >= 0.75 * limit else {
        return true
      }
    }
    guard max(idleTime, work / busy.load) >= (idleTime + limit) / 2 else { return true }
    // The refusal of a request with little time left is no sign of overload.
    if limit >= 0.9 * busy.timeout {
      refusesUntil = now.advanced(by: min(timeout.quarter, Self.lifetime))
    }
    return false
  }

  /// Records a handler's time; `load` is what its request found, or nil if the server was idle.
  mutating func record(_ time: TimeAmount, of timeout: TimeAmount, load: Int?, now: Instant) {
    func average(_ old: Double, _ new: Double) -> Double { old + (new - old) / 8 }
    guard time >= Self.memoryTime else { return }
    let (time, limit) = (Double(time.nanoseconds), Double(timeout.nanoseconds))
    let idle = idleTime ?? time
    guard let load else { return idleTime = time > idle ? (idle + time) / 2 : average(idle, time) }
    if now >= expiresAt { busy = (idle, Double(load), limit) }
    busy.time = average(busy.time, time)
    busy.load = average(busy.load, Double(load))
    busy.timeout = max(limit, average(busy.timeout, limit))
    expiresAt = max(expiresAt, now.advanced(by: min(timeout.half, Self.lifetime)))
  }
}
