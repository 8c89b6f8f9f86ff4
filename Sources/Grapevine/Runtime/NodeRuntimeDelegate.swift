package import GrapevineCore
package import GrapevineTransport

/// Receives the engine events and socket failures of a `NodeRuntime`.
package protocol NodeRuntimeDelegate: AnyObject, Sendable {
  /// Whether the delegate needs events for the keys of other members; read before each input.
  var wantsEntries: Bool { get }
  /// Receives each event in order, under the engine's lock, and must only enqueue the event.
  func collect(_ event: EngineEvent, now: Instant)
  /// Called under the same lock after the last event, when the engine's state matches the events.
  func finishCollecting(in engine: borrowing Engine, now: Instant)
  /// Called under the engine's lock when the node's own state has changed after `version`.
  ///
  /// Returns whether `deliver` must be called.
  func collectOwnChanges(after version: Version, in engine: borrowing Engine) -> Bool
  /// Called under the engine's lock with some of its timers, and with all during a checkup.
  ///
  /// Returns whether `deliver` must be called.
  func review(_ engine: inout Engine, now: Instant) -> Bool
  /// Called outside the lock after one or more `collect` calls.
  ///
  /// It must return quickly, and may call the runtime.
  func deliver()
  /// Called once when a socket such as `UDP 10.0.0.1:7000` fails; the runtime retries every second.
  ///
  /// `retryError` is the error of the first attempt to restore the socket, or nil if that attempt
  /// succeeded. This method and `socketRecovered` run on the loop's thread, outside the engine's
  /// lock. Neither may call the runtime.
  func socketFailed(_ socket: String, _ error: SystemError, retryError: SystemError?)
  /// Called when a failed socket works again.
  func socketRecovered(_ socket: String)
  /// Called in the same way whenever a connection has to wait for a free descriptor.
  func descriptorsRanOut()
}

extension NodeRuntimeDelegate {
  package var wantsEntries: Bool { true }
  package func finishCollecting(in engine: borrowing Engine, now: Instant) {}
  package func collectOwnChanges(after version: Version, in engine: borrowing Engine) -> Bool {
    false
  }
  package func review(_ engine: inout Engine, now: Instant) -> Bool { false }
  package func socketFailed(_ socket: String, _ error: SystemError, retryError: SystemError?) {}
  package func socketRecovered(_ socket: String) {}
  package func descriptorsRanOut() {}
}
