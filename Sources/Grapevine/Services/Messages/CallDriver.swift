import GrapevineCore
import GrapevineRequests

/// Connects a node's ``Caller`` to the tasks that wait for its results.
///
/// The ``MessageRouter`` keeps it under its mutex, and resumes the tasks after unlocking.
struct CallDriver {
  /// Gets nil if the task is cancelled first.
  typealias Waiter = CheckedContinuation<CallResult?, Never>

  var caller: Caller = Caller()
  var waiters: [Int: Waiter] = [:]
  /// The questions to groups, which collect results after their tasks have resumed.
  var groups: [Int: PendingCall] = [:]
  var toResume: [(waiter: Waiter, result: CallResult)] = []
  /// The time until which the task sleeps that follows waiting messages; nil without that task.
  var wakesAt: Instant?

  /// Carries out the caller's actions, as far as that is possible under the mutex.
  mutating func applyActions(_ receivers: inout Receivers, _ topics: TopicTable?, now: Instant) {
    for action in caller.takeActions() {
      switch action {
      case .count(let topic): topics?.record(topic) { $0.sent.add(1, now: now) }
      case .report(let ticket, let result):
        if let waiter = waiters.removeValue(forKey: ticket) { toResume.append((waiter, result)) }
        guard let group = groups[ticket] else { continue }
        if group.record(result) { groups[ticket] = nil }
        receivers.wake(group.answers.readers)
      }
    }
  }
}
