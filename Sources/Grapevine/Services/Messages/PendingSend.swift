import GrapevineCore
import GrapevineTransport

/// An incoming `send` that is queued at its receivers until one of them accepts it.
final class PendingSend: Sendable {
  let call: IncomingCall
  fileprivate let state = Locked((offerCount: 0, isAccepted: false))

  init(_ call: IncomingCall) {
    self.call = call
  }
}

/// A `send` in the queue of one receiver.
final class SendOffer: Sendable {
  private let send: PendingSend
  private let state = Locked((isAdmitted: false, isSettled: false))

  init(_ send: PendingSend) {
    self.send = send
  }

  var call: IncomingCall { send.call }

  /// Whether the receiver gets the message; it does if any receiver has accepted it.
  var isReadable: Bool { state.withLock { $0.isAdmitted } || send.state.withLock { $0.isAccepted } }

  /// Records that the offer is in the receiver's queue.
  func open() { send.state.withLock { $0.offerCount += 1 } }

  func admit() { state.withLock { $0.isAdmitted = true } }

  /// Records whether the receiver takes the message, and returns the response that is then due.
  ///
  /// Only the first call counts. The sender gets the first acceptance, or else the last refusal.
  func settle(refusal: CallResponse?) -> [(response: CallResponse, call: IncomingCall)] {
    guard !state.withLock({ exchange(&$0.isSettled, with: true) }) else { return [] }
    let isFinal = send.state.withLock { state in
      if refusal == nil { return !exchange(&state.isAccepted, with: true) }
      state.offerCount -= 1
      return state.offerCount == 0 && !state.isAccepted
    }
    return isFinal ? [(refusal ?? .accepted, call)] : []
  }
}
