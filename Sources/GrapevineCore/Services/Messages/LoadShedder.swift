/// Keeps an overloaded queue short, so that the calls that pass it still have time to succeed.
///
/// Otherwise each call would reach the front just before its deadline. A queue is overloaded once a
/// call times out while calls spend half of their time in it. So a burst that fits loses nothing.
/// The owner replaces this value whenever the queue is empty.
package struct LoadShedder: Sendable {
  /// How long the last admitted call has waited.
  private var lastWait: TimeAmount = .zero
  /// The longest wait at which a call has timed out.
  private var fatalWait: TimeAmount = .zero

  package init() {}

  /// Records that a call has timed out, so long after it entered the queue.
  package mutating func recordTimeout(after time: TimeAmount) {
    fatalWait = max(fatalWait, min(lastWait, time))
  }

  /// Returns whether the call at the front of the queue is worth its turn.
  package mutating func admits(queuedAt: Instant, deadline: Instant, now: Instant) -> Bool {
    let (wait, timeout) = (now.since(queuedAt), deadline.since(queuedAt))
    guard now < deadline else {
      recordTimeout(after: timeout)
      return false
    }
    guard fatalWait < timeout.half || wait <= timeout.eighth else { return false }
    lastWait = wait
    return true
  }

  package mutating func admits(_ call: IncomingCall, now: Instant) -> Bool {
    admits(queuedAt: call.receivedAt, deadline: call.deadline, now: now)
  }
}
