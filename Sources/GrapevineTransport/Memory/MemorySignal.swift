internal import Synchronization

/// An eventfd that is readable while a condition holds, so that epoll can watch in-memory state.
///
/// Callers set the signal while they hold the state's lock, so the signal always matches the state.
/// Setting the signal does not block.
package final class MemorySignal: Sendable {
  private let counter: Descriptor
  /// The last value that was set, cached to avoid redundant system calls.
  private let isRaised = Atomic<Bool>(false)

  package init() throws(SystemError) {
    counter = try System.makeEventCounter()
  }

  /// Returns a duplicate of the eventfd to register with epoll.
  package func makeDescriptor() throws(SystemError) -> Descriptor {
    try System.duplicate(counter)
  }

  /// Raises or lowers the signal.
  package func set(_ isRaised: Bool) {
    guard self.isRaised.exchange(isRaised, ordering: .relaxed) != isRaised else { return }
    do {
      if isRaised {
        try System.signal(counter)
      } else {
        try System.clear(counter)
      }
    } catch {
      preconditionFailure("a signal can't be set: \(error)")
    }
  }
}
