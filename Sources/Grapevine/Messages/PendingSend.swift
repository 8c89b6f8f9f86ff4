import GrapevineCore
import GrapevineTransport

/// A message in the queues of receivers, whose sender waits until one of them accepts it.
final class PendingSend: Sendable {
  let call: IncomingCall
  private let state = Locked((holderCount: 0, isAccepted: false))

  init(_ call: IncomingCall) {
    self.call = call
  }

  var isAccepted: Bool { state.withLock { $0.isAccepted } }

  func hold() {
    state.withLock { $0.holderCount += 1 }
  }

  /// Records that a receiver drops the message; says whether its sender is to be refused.
  func release() -> Bool {
    state.withLock { state in
      state.holderCount -= 1
      return state.holderCount == 0 && !state.isAccepted
    }
  }

  /// Accepts the message, unless its timeout has expired; says whether its sender is to be told.
  func accept() -> Bool {
    state.withLock { state in
      guard !state.isAccepted, MonotonicClock.now() < call.deadline else { return false }
      state.isAccepted = true
      return true
    }
  }
}
