import GrapevineCore
import GrapevineTransport

/// Queues one receiver's messages on a topic, and decides when each incoming `send` is accepted.
///
/// A `send` is accepted when the receiver is ready to read it, so a slow receiver slows its senders
/// down. A typed receiver accepts it only once it has decoded it.
///
/// This backpressure could deadlock while the node has an outgoing call in progress: the busy
/// receiver may be the caller, and the callee may be waiting for that receiver. So during an
/// outgoing call, the listener accepts queued `send` messages early, until they fill half of the
/// queue.
final class Listener: Sendable {
  typealias Element = (message: ClusterMessage, send: SendOffer?)
  /// Starts a task that decodes a `send` and settles it.
  typealias Check = @Sendable (SendOffer) -> Void

  private enum Activity {
    case absent, waiting, busy, busyWithSend
  }

  private struct State {
    var activity = Activity.absent
    /// The queued `send` calls that haven't been accepted yet.
    var unaccepted = BoundedQueue<SendOffer>(limit: .max)
    /// The number of queued `send` calls ahead of `unaccepted`, including expired and refused
    /// calls.
    var acceptedCount = 0
    var acceptedSize = 0
    /// The responses that haven't been sent yet.
    var responses: [(response: CallResponse, call: IncomingCall)] = []
    var shedder: LoadShedder = LoadShedder()
    var isRemoved: Bool = false
    var watch: ReaderWatch = ReaderWatch()

    /// The hash of the reader's task; nil if that won't read again before the node has left.
    var reader: Int?

    /// Accepts or refuses the next `send`; `check` takes over the response if it is accepted.
    mutating func acceptNext(_ check: Check?) {
      guard let send = unaccepted.popFirst() else { return }
      if unaccepted.count == 0 { shedder = LoadShedder() }
      if shedder.admits(send.call, now: MonotonicClock.now()) {
        send.admit()
        if let check { check(send) } else { responses += send.settle(refusal: nil) }
      } else {
        responses += send.settle(refusal: .busy)
      }
      acceptedCount += 1
      acceptedSize += send.call.message.payload.count
    }
  }

  /// The listener whose handler the current task runs, or the task that created it.
  @TaskLocal static var current: Listener?

  let inbox: Inbox<Element>
  /// Whether a handler reads the messages, and not the program's own loop.
  let hasHandler: Bool
  private let check: Check?
  private let state = Locked(State())

  init(_ inbox: Inbox<Element>, hasHandler: Bool, check: Check?) {
    (self.inbox, self.hasHandler, self.check) = (inbox, hasHandler, check)
  }

  /// The number of accepted `send` messages that are unread, or that a reader is working on.
  var unfinishedCount: Int {
    state.withLock { state in
      let isWorking = state.reader != nil && state.activity == .busyWithSend
      return state.isRemoved ? 0 : state.acceptedCount + (isWorking ? 1 : 0)
    }
  }
  var hasUnacceptedSends: Bool { state.withLock { $0.unaccepted.count > 0 } }

  /// Whether no `send` call is queued or being handled.
  var isIdle: Bool {
    state.withLock { $0.unaccepted.count + $0.acceptedCount == 0 && $0.activity != .busyWithSend }
  }

  /// Whether a reader is at work that will finish the accepted `send` calls.
  var isFinishingSends: Bool { state.withLock { $0.reader != nil } && unfinishedCount > 0 }

  /// Lets the node leave without waiting for the reader, if that is the current task.
  func abandonIfCurrent() {
    let (task, isHandler) = (withUnsafeCurrentTask { $0?.hashValue }, Self.current === self)
    state.withLock { if isHandler || $0.reader == task { $0.reader = nil } }
  }

  func isRead(by task: Int?) -> Bool { task != nil && state.withLock { $0.reader } == task }

  /// Returns the unread messages for which senders wait, and whether the reader has been stuck.
  func review(now: Instant) -> (unread: Unread, hasStalled: Bool) {
    let (unread, readCount) = inbox.progress
    return state.withLock {
      ($0.watch.review(unread, readCount: readCount, now: now), $0.watch.hasStalled)
    }
  }

  func abandon() { state.withLock { $0.reader = nil } }

  /// Drops all queued messages, and returns the refusals to send.
  func removeAll() -> [(response: CallResponse, call: IncomingCall)] {
    let refused = dropUnacceptedSends()
    let unread = inbox.removeAll().compactMap(\.send)
    state.withLock { $0.isRemoved = true }
    return refused + unread.flatMap { $0.settle(refusal: .noListener) }
  }

  /// Queues a message, or returns false if it doesn't fit.
  func append(_ message: ClusterMessage, as send: PendingSend?) -> Bool {
    state.withLock { state in
      let offer = send.map(SendOffer.init)
      let source = send == nil ? message.sender : nil
      guard inbox.append((message, offer), size: message.payload.count, from: source) else {
        return false
      }
      guard let offer else { return true }
      offer.open()
      state.unaccepted.append(offer)
      if check == nil, state.activity == .waiting, state.acceptedCount == 0 {
        state.acceptNext(nil)
      }
      return true
    }
  }

  func beginWaiting() {
    let task = withUnsafeCurrentTask { $0?.hashValue }
    state.withLock { ($0.activity, $0.reader) = (.waiting, task) }
  }

  /// Records the item that the receiver has read.
  ///
  /// If the item came from a `send`, the listener accepts the next unaccepted `send`.
  func endWaiting(with item: Inbox<Element>.Item?) {
    state.withLock { state in
      state.activity = item == nil ? .absent : .busy
      guard case .element((let message, _?)) = item else { return }
      state.activity = .busyWithSend
      // The reader decodes and settles the message that it has just taken.
      let leaveToReader: Check = { _ in }
      state.acceptNext(check != nil && state.acceptedCount == 0 ? leaveToReader : check)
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
        state.acceptNext(check)
      }
      return exchange(&state.responses, with: [])
    }
  }

  /// Makes the receiver skip its unaccepted `send` calls, and returns the refusals to send.
  func dropUnacceptedSends() -> [(response: CallResponse, call: IncomingCall)] {
    state.withLock { state in
      var refused: [(response: CallResponse, call: IncomingCall)] = []
      while let send = state.unaccepted.popFirst() {
        refused += send.settle(refusal: .noListener)
        state.acceptedCount += 1
        state.acceptedSize += send.call.message.payload.count
      }
      return refused
    }
  }
}
