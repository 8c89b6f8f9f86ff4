import GrapevineTransport

@testable import Grapevine

/// Holds tasks back until it is opened, even if they are cancelled.
final class Latch: Sendable {
  private let state: Locked<(isOpen: Bool, arrivals: Int)> = Locked((false, 0))
  private let changes: Waiters = Waiters()

  var arrivals: Int { state.withLock { $0.arrivals } }

  func pass() async {
    state.withLock { $0.arrivals += 1 }
    await Task { await changes.wait(for: state.withLock { $0.isOpen }) }.value
  }

  func open() {
    state.withLock { $0.isOpen = true }
    changes.wake()
  }
}
