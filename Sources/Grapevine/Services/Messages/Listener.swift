import GrapevineCore
import GrapevineTransport

/// Queues one receiver's messages on a topic, and decides when each incoming `send` is accepted.
///
/// A `send` is accepted when the receiver is ready to read it, so a slow receiver slows its senders
/// down.
///
/// This backpressure could deadlock while the node has an outgoing call in progress: the busy
/// receiver may be the caller, and the callee may be waiting for that receiver. So during an
/// outgoing call, the listener accepts queued `send` messages early, until they fill half of the
/// queue.
final class Listener: Sendable {
  typealias Element = (message: ClusterMessage, send: PendingSend?)

  private enum Activity {
    case absent, waiting, busy, busyWithSend
  }

  private struct State {
    var activity = Activity.absent
    /// The queued `send` calls that haven't been accepted yet.
    var unaccepted = BoundedQueue<PendingSend>(limit: .max)
    /// The number of queued `send` calls ahead of `unaccepted`, including expired and refused
    /// calls.
    var acceptedCount = 0
    var acceptedSize = 0
    /// The responses that haven't been sent yet.
    var responses: [(response: CallResponse, call: IncomingCall)] = []
    var shedder: LoadShedder = LoadShedder()

    mutating func acceptNext() {
      guard let send = unaccepted.popFirst() else { return }
      if unaccepted.count == 0 { shedder = LoadShedder() }
      if shedder.admits(send.call, now: MonotonicClock.now()) {
        if send.accept() { responses.append((.accepted, send.call)) }
      } else if send.release() {
        responses.append((.busy, send.call))
      }
      acceptedCount += 1
      acceptedSize += send.call.message.payload.count
    }
  }

  let inbox: Inbox<Element>
  private let state = Locked(State())

  init(_ inbox: Inbox<Element>) {
    self.inbox = inbox
  }

  /// The number of unread `send` messages whose senders are no longer waiting.
  var unreadCount: Int { state.withLock { $0.acceptedCount } }
  var hasUnacceptedSends: Bool { state.withLock { $0.unaccepted.count > 0 } }

  /// Whether no `send` call is queued or being handled.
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

  /// Records the item that the receiver has read.
  ///
  /// If the item came from a `send`, the listener accepts the next unaccepted `send`.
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

  /// Returns the responses to `send` calls since this method last ran.
  func drainResponses(nodeIsCalling: Bool) -> [(response: CallResponse, call: IncomingCall)] {
    state.withLock { state in
      while nodeIsCalling, state.activity == .busy || state.activity == .busyWithSend,
        let next = state.unaccepted.first, state.acceptedCount < inbox.limit / 2,
        state.acceptedSize + next.call.message.payload.count <= inbox.byteLimit / 2
      {
        state.acceptNext()
      }
      return exchange(&state.responses, with: [])
    }
  }

  /// Makes the receiver skip its unaccepted `send` calls, and returns those that must be refused.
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
