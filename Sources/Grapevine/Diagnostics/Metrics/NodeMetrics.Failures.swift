extension NodeMetrics {
  /// How often the program's own work has failed, hung or been refused since the node started.
  package struct Failures: Sendable, Hashable {
    /// Handlers of `answer` and `serve` that threw.
    package internal(set) var failedHandlers: Int = 0
    /// Handlers that still ran long after their callers' timeouts, or for 10 s on one message.
    package internal(set) var stuckHandlers: Int = 0
    /// Incoming calls that the node refused because it was overloaded.
    package internal(set) var refusedCalls: Int = 0
    /// Loads of shards that threw.
    package internal(set) var failedLoads: Int = 0
    /// Loads of shards that made no progress for several seconds.
    package internal(set) var stuckLoads: Int = 0
    /// Requests to a ``LockStore`` of the program that threw.
    package internal(set) var failedAcquisitions: Int = 0
    /// Calls of a watcher that held up other events for over a second.
    package internal(set) var stuckWatchers: Int = 0

    func list(in list: inout FamilyList) {
      list.family("grapevine_work_failures_total", .counter, "Failures of the program's work.") {
        $0.add(failedHandlers, (.kind, "handler"), (.reason, "error"))
        $0.add(stuckHandlers, (.kind, "handler"), (.reason, "stuck"))
        $0.add(refusedCalls, (.kind, "handler"), (.reason, "overload"))
        $0.add(failedLoads, (.kind, "load"), (.reason, "error"))
        $0.add(stuckLoads, (.kind, "load"), (.reason, "stuck"))
        $0.add(failedAcquisitions, (.kind, "store"), (.reason, "error"))
        $0.add(stuckWatchers, (.kind, "watcher"), (.reason, "stuck"))
      }
    }
  }
}
