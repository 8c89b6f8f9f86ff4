package import GrapevineCore
package import GrapevineTransport

/// Who is told what an engine reports.
package protocol NodeRuntimeDelegate: AnyObject, Sendable {
  /// Takes one event, in order, under the engine's lock: it may only put the event in a queue.
  func collect(_ event: EngineEvent, now: Instant)
  /// Learns, under the engine's lock, that the node's own state has changed after `version`.
  ///
  /// It returns whether `deliver` must follow.
  func collectOwnChanges(after version: Version, in engine: borrowing Engine) -> Bool
  /// Follows one or more `collect`, outside the lock; it must not take long, and may call the
  /// runtime.
  func deliver()
  /// A socket such as `UDP 10.0.0.1:7000` failed, and is tried again every second; told once.
  ///
  /// The obstacle is why the first attempt to have it back failed; nil if it did not. It comes on
  /// the loop's thread, outside the engine's lock, as `socketRecovered` does; neither may call the
  /// runtime.
  func socketFailed(_ socket: String, _ error: SystemError, obstacle: SystemError?)
  /// The socket that failed works again.
  func socketRecovered(_ socket: String)
}

extension NodeRuntimeDelegate {
  package func collectOwnChanges(after version: Version, in engine: borrowing Engine) -> Bool {
    false
  }
  package func socketFailed(_ socket: String, _ error: SystemError, obstacle: SystemError?) {}
  package func socketRecovered(_ socket: String) {}
}
