import GrapevineCore
import GrapevineTransport

/// Queues one receiver's messages on a topic, and decides when each incoming `send` is accepted.
///
/// A send is accepted when the receiver is ready for it, so a slow receiver slows its senders down.
/// That could deadlock while the node waits for a call: the busy receiver may be the caller, and
/// the callee may be waiting for that receiver. In that case sends are accepted while still queued,
/// until they fill half of the queue.
final class Listener: Sendable {
  typealias Element = (message: ClusterMessage, send: PendingSend?)

  private enum Activity {
    case absent, waiting, busy, busyWithSend
  }

  private struct State {
    var activity = Activity.absent
    /// The queued sends that haven't been accepted yet.
    var unaccepted = BoundedQueue<PendingSend>(limit: .max)
    /// The number of queued sends ahead of `unaccepted`, including expired and refused ones.
    var acceptedCount = 0
    var acceptedSize = 0
    /// The accepted sends whose senders haven't been acknowledged yet.
    var acknowledgements: [IncomingCall] = []

    mutating func acceptNext() {
      guard let send = unaccepted.popFirst() else { return }
      if send.accept() { acknowledgements.append(send.call) }
      acceptedCount += 1
      acceptedSize += send.call.message.payload.count
    }
  }

  let inbox: Inbox<Element>
  private let state = Locked(State())

  init(_ inbox: Inbox<Element>) {
    self.inbox = inbox
  }

  /// The number of unread sends whose senders are no longer waiting.
  var unreadCount: Int { state.withLock { $0.acceptedCount } }
  var hasUnacceptedSends: Bool { state.withLock { $0.unaccepted.count > 0 } }

  /// Whether no send is queued or being handled.
  var isIdle: Bool {
    state.withLock { $0.unaccepted.count + $0.acceptedCount == 0 && $0.activity != .busyWithSend }
  }

  /// Queues a message, or returns false if it doesn't fit.
  func append(_ message: ClusterMessage, as send: PendingSend?) -> Bool {
    state.withLock { state in
      guard inbox.append((message, send), size: message.payload.count) else { return false }
      guard let send else { return true }
      send.retain()
      state.unaccepted.append(send)
      if state.activity == .waiting, state.acceptedCount == 0 { state.acceptNext() }
      return true
    }
  }

  func beginWaiting() {
    state.withLock { $0.activity = .waiting }
  }

  /// Records the item that the receiver has read; reading a send lets one more send be accepted.
  func endWaiting(with item: Inbox<Element>.Item?) {
    state.withLock { state in
      state.activity = item == nil ? .absent : .busy
      guard case .element((let message, _?)) = item else { return }
      state.activity = .busyWithSend
      state.acceptNext()
      state.acceptedCount -= 1
      state.acceptedSize -= message.payload.count
    }
  }

  /// Returns the sends that have been accepted since the last call.
  func drainAcknowledgements(nodeIsCalling: Bool) -> [IncomingCall] {
    state.withLock { state in
      while nodeIsCalling, state.activity == .busy || state.activity == .busyWithSend,
        let next = state.unaccepted.first, state.acceptedCount < inbox.limit / 2,
        state.acceptedSize + next.call.message.payload.count <= inbox.byteLimit / 2
      {
        state.acceptNext()
      }
      defer { state.acknowledgements = [] }
      return state.acknowledgements
    }
  }

  /// Makes the receiver skip its pending sends, and returns the calls that must be refused.
  func dropUnacceptedSends() -> [IncomingCall] {
    state.withLock { state in
      var refused: [IncomingCall] = []
      while let send = state.unaccepted.popFirst() {
        if send.release() { refused.append(send.call) }
        state.acceptedCount += 1
        state.acceptedSize += send.call.message.payload.count
      }
      return refused
    }
  }
}
