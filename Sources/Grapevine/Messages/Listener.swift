import GrapevineCore
import GrapevineTransport

/// One receiver of a topic: its queue, and the rules for accepting the sends in it.
///
/// A send is accepted when the receiver is ready for it, so a slow receiver slows its senders down.
/// But while the node waits for a call, a busy receiver may be the caller, and the callee may be
/// waiting for it in turn. Then sends are accepted in the queue, until they fill half of it.
final class Listener: Sendable {
  typealias Element = (message: ClusterMessage, send: PendingSend?)

  private enum Activity {
    case absent, waiting, busy, busyWithSend
  }

  private struct State {
    var activity = Activity.absent
    /// The queued sends that wait to be accepted.
    var held = BoundedQueue<PendingSend>(limit: .max)
    /// Of the sends before them, those that expired or were refused included.
    var acceptedCount = 0
    var acceptedSize = 0
    /// Sends that were accepted, and whose senders are still to be told.
    var acknowledgements: [IncomingCall] = []

    mutating func acceptNext() {
      guard let send = held.popFirst() else { return }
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

  /// The sends that the receiver hasn't read, and whose senders don't wait any more.
  var unreadCount: Int { state.withLock { $0.acceptedCount } }
  var holdsSends: Bool { state.withLock { $0.held.count > 0 } }

  /// Says that no send is queued, or being handled.
  var isIdle: Bool {
    state.withLock { $0.held.count + $0.acceptedCount == 0 && $0.activity != .busyWithSend }
  }

  /// Queues a message if there is room.
  func append(_ message: ClusterMessage, as send: PendingSend?) -> Bool {
    state.withLock { state in
      guard inbox.append((message, send), size: message.payload.count) else { return false }
      guard let send else { return true }
      send.hold()
      state.held.append(send)
      if state.activity == .waiting, state.acceptedCount == 0 { state.acceptNext() }
      return true
    }
  }

  func beginWaiting() {
    state.withLock { $0.activity = .waiting }
  }

  /// Records what the receiver got; each send that it reads lets one more be accepted.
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
  func takeAcknowledgements(nodeIsCalling: Bool) -> [IncomingCall] {
    state.withLock { state in
      while nodeIsCalling, state.activity == .busy || state.activity == .busyWithSend,
        let next = state.held.first, state.acceptedCount < inbox.limit / 2,
        state.acceptedSize + next.call.message.payload.count <= inbox.byteLimit / 2
      {
        state.acceptNext()
      }
      defer { state.acknowledgements = [] }
      return state.acknowledgements
    }
  }

  /// Has the receiver skip the sends that aren't accepted; returns those that are to be refused.
  func dropHeldSends() -> [IncomingCall] {
    state.withLock { state in
      var refused: [IncomingCall] = []
      while let send = state.held.popFirst() {
        if send.release() { refused.append(send.call) }
        state.acceptedCount += 1
        state.acceptedSize += send.call.message.payload.count
      }
      return refused
    }
  }
}
