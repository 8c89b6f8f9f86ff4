import GrapevineCore
import GrapevineTransport

/// An incoming `send` that is queued at its receivers until one of them accepts it.
final class PendingSend: Sendable {
  let call: IncomingCall
  private let state = Locked((holderCount: 0, isAccepted: false))

  init(_ call: IncomingCall) {
    self.call = call
  }

  var isAccepted: Bool { state.withLock { $0.isAccepted } }

  func retain() {
    state.withLock { $0.holderCount += 1 }
  }

  /// Records that a receiver has dropped the message, and returns whether the call must be refused.
  func release() -> Bool {
    state.withLock { state in
      state.holderCount -= 1
      return state.holderCount == 0 && !state.isAccepted
    }
  }

  /// Accepts the message, and returns whether the sender must be acknowledged.
  func accept() -> Bool { state.withLock { !exchange(&$0.isAccepted, with: true) } }
}
