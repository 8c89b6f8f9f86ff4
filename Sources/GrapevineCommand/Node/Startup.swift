internal import GrapevineTransport

/// Says whether a node is *ready*: it has joined or is alone, and has run each check once.
final class Startup: Sendable {
  private struct State {
    var isJoining: Bool
    var pendingCheckCount: Int

    var isReady: Bool { !isJoining && pendingCheckCount == 0 }
  }

  private let state: Locked<State>

  init(checkCount: Int) {
    state = Locked(State(isJoining: true, pendingCheckCount: checkCount))
  }

  var isReady: Bool { state.withLock { $0.isReady } }

  func finishJoin() { update { $0.isJoining = false } }

  func finishCheck() { update { $0.pendingCheckCount -= 1 } }

  /// Blocks until the node is ready.
  func wait() { state.wait { $0.isReady ? () : nil } }

  /// Blocks until the node is ready, and returns false if the time is up first.
  func wait(atMost limit: Duration) -> Bool {
    state.wait(atMost: limit) { $0.isReady ? true : nil } == true
  }

  private func update(_ change: (inout State) -> Void) {
    let hasBecomeReady = state.withLockNotifying { state in
      let wasReady = state.isReady
      change(&state)
      return state.isReady && !wasReady
    }
    if hasBecomeReady { ServiceManager.notify("READY=1") }
  }
}
