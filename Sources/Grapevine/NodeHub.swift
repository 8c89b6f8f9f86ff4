import GrapevineCore
import GrapevineTransport
import Synchronization

/// Takes what the engine has to tell and hands it to those who wait for it.
///
/// `collect` runs under the engine's lock and only puts things into queues; `deliver` runs after
/// unlocking and wakes who has something in his. The hub's own lock is taken inside the engine's
/// and never the other way round.
final class NodeHub: Sendable {
  /// How far the node has left.
  private enum Leaving {
    case notAsked
    case asked([Promise<LeaveReport?>])
    case done(LeaveReport)
  }

  private struct State {
    var subscribers = ObjectList<Subscriber>()
    var leaving = Leaving.notAsked
    /// Who goes on under the node's name in its place.
    var successor: MemberID?
    var isClosed = false
    /// What `deliver` has to do besides waking the subscribers.
    var errands: [@Sendable () -> Void] = []

    var isLeaving: Bool {
      if case .notAsked = leaving { false } else { true }
    }
  }

  private let state = Locked(State())
  private let hasNews = Atomic(false)
  private let drainOverruns = Atomic(0)
  private let name: String
  private let peerWasLost: @Sendable () -> Void
  let log: NodeLog
  let requests: RequestTable
  let messages: MessageRouter
  let views = ViewRouter()
  let decodingFailures: DecodingFailures
  /// Nil without a status page.
  let journal: ChangeJournal?
  /// Nil without a status page.
  let rings: RingMonitor?
  /// Who waits for the time before leaving to be over.
  let handOvers = Waiters()
  private let board: PeerBoard

  /// Creates the hub of the node `name`; `peerWasLost` is called, outside every lock, when a peer
  /// left or went down.
  init(
    name: String,
    log: NodeLog,
    board: PeerBoard,
    journal: ChangeJournal?,
    peerWasLost: @escaping @Sendable () -> Void
  ) {
    self.name = name
    self.log = log
    decodingFailures = DecodingFailures(log: log)
    requests = RequestTable(name: name)
    self.board = board
    self.journal = journal
    rings = journal == nil ? nil : RingMonitor()
    messages = MessageRouter(topics: journal == nil ? nil : TopicTable())
    self.peerWasLost = peerWasLost
  }

  /// Says whether ``close()`` was called.
  var isClosed: Bool { state.withLock { $0.isClosed } }

  /// Watchers and event streams.
  var subscriberCount: Int { state.withLock { $0.subscribers.count } }

  /// Says whether the node has begun to leave.
  var isLeaving: Bool { state.withLock { $0.isLeaving } }

  /// Says whether the node still takes part, as far as it itself is concerned.
  var status: Node.Status {
    state.withLock { state in
      if state.isClosed { return .closed }
      if state.isLeaving { return .left }
      return state.successor.map { .nameTaken(by: $0) } ?? .active
    }
  }

  /// Why the node `name` has nothing more to tell; nil while it may have.
  func endReason(_ name: String) -> NodeError? {
    let (successor, isClosed) = state.withLock { ($0.successor, $0.isClosed) }
    if let successor { return NodeError(StateError.nameTaken(by: successor), name: name) }
    return isClosed ? .closed(name) : nil
  }

  /// Checks that the node `name` still takes part, as far as it itself is concerned.
  func checkTakesPart(_ name: String) throws(NodeError) {
    switch status {
    case .active: break
    case .left: throw .left(name)
    case .nameTaken(let rival): throw NodeError(StateError.nameTaken(by: rival), name: name)
    case .closed: throw .closed(name)
    }
  }
}

extension NodeHub {
  var drainOverrunCount: Int { drainOverruns.load(ordering: .relaxed) }

  /// Counts and logs work that still runs after the drain period of its lock ring.
  func recordDrainOverrun(ring: String, key: String, drain: Duration) {
    drainOverruns.add(1, ordering: .relaxed)
    log.write(
      .warning,
      "work outlasts the drain period, so it may run beside that of the next holder",
      [
        "ring": ring, "key": key, "drain": "\(drain)",
        "fix": "end the work sooner when it is cancelled, or pass a longer `drain`",
      ]
    )
  }
}

extension NodeHub: NodeRuntimeDelegate {
  func collect(_ event: EngineEvent, now: Instant) {
    if case .message(let event) = event {
      messages.collect(event, now: now)
      // The other kinds concern no watcher and no log, so they wake none.
      guard case .missed = event else { return }
    }
    state.withLock { state in
      switch event {
      case .member(let event):
        for subscriber in state.subscribers { subscriber.queue.append(event) }
        views.collect(event)
        if event.mayLeaveNodeAlone { state.errands.append(peerWasLost) }
        if event.mayChangePeers { board.noteChange() }
      case .joinFinished(let ticket, _): requests.report(event, on: .join(ticket))
      case .spreadFinished(let ticket, _): requests.report(event, on: .replication(ticket))
      case .reachFinished(let ticket, _): requests.report(event, on: .reachability(ticket))
      case .lockGranted(let id, _), .lockLost(let id), .lockQueued(let id):
        requests.report(event, on: .lock(id))
      case .leaveFinished(let asked, let acknowledged):
        let report = LeaveReport(asked: asked, acknowledged: acknowledged)
        if case .asked(let promises) = state.leaving {
          for promise in promises { state.errands.append { promise.fulfil(report) } }
        }
        state.leaving = .done(report)
        views.collectStatus(of: name)
        board.noteChange()
      case .superseded(let rival, _):
        state.successor = rival
        board.noteChange()
        // What was told before is still read.
        let subscribers = state.subscribers
        state.subscribers = ObjectList()
        state.errands.append { for subscriber in subscribers { subscriber.finish() } }
        state.errands.append(messages.end)
        state.errands.append(views.end)
      case .generationRaised:
        views.collectStatus(of: name)
        board.noteChange()
      case .detail(.announced(let scope)): rings?.add(scope)
      case .peerChanged, .moved: board.noteChange()
      case .answersByStreamOnly, .wasPaused, .stateRefused, .addressShared, .heardButNotReached,
        .damped, .detail, .message:
        break
      }
    }
    log.collect(event)
    journal?.collect(event, now: now)
    hasNews.store(true, ordering: .sequentiallyConsistent)
  }

  func collectOwnChanges(after version: Version, in engine: borrowing Engine) -> Bool {
    guard views.collectOwnChanges(after: version, in: engine) else { return false }
    hasNews.store(true, ordering: .sequentiallyConsistent)
    return true
  }

  func deliver() {
    defer { messages.deliver() }
    guard hasNews.exchange(false, ordering: .sequentiallyConsistent) else { return }
    let (subscribers, errands) = state.withLock { state in
      defer { state.errands = [] }
      return (state.subscribers.places, state.errands)
    }
    log.wake()
    board.wake()
    views.deliver()
    for case let subscriber? in subscribers { subscriber.wake() }
    for errand in errands { errand() }
    requests.deliver()
  }
}

extension NodeHub {
  /// Has `subscriber` told of what comes from now on; a closed hub has nothing to tell.
  ///
  /// Under the engine's lock this is one step with what else is done there, such as a snapshot.
  func add(_ subscriber: Subscriber) {
    state.withLock { state in
      if state.isClosed || state.successor != nil {
        subscriber.queue.finish()
      } else {
        state.subscribers.append(subscriber)
      }
    }
  }

  func remove(_ subscriber: Subscriber) {
    state.withLock { $0.subscribers.remove(subscriber) }
  }

  /// Has `promise` fulfilled with the report once the node has left, or with nil if it is closed
  /// first.
  ///
  /// Returns whether the node has to be told to leave, since nobody asked before. To be called
  /// under the engine's lock, in one step with that.
  func expectLeaveReport(_ promise: Promise<LeaveReport?>) -> Bool {
    state.withLock { state in
      defer { hasNews.store(true, ordering: .sequentiallyConsistent) }
      switch state.leaving {
      case _ where state.isClosed: state.errands.append { promise.fulfil(nil) }
      case .done(let report): state.errands.append { promise.fulfil(report) }
      case .asked(let promises): state.leaving = .asked(promises + [promise])
      case .notAsked:
        state.leaving = .asked([promise])
        state.errands.append { [handOvers] in handOvers.wake() }
        return true
      }
      return false
    }
  }

  /// Lets no further wait begin; returns false if that was done before.
  func beginClosing() -> Bool {
    state.withLock { state in
      defer { state.isClosed = true }
      return !state.isClosed
    }
  }

  /// Ends every subscription and every wait, once the runtime has been closed.
  func finishClosing() {
    let last = state.withLock { state in
      let last = state
      state.subscribers = ObjectList()
      state.errands = []
      if case .asked = state.leaving { state.leaving = .notAsked }
      return last
    }
    for subscriber in last.subscribers { subscriber.finish() }
    for errand in last.errands { errand() }
    requests.end()
    messages.end()
    views.end()
    handOvers.wake()
    if case .asked(let promises) = last.leaving {
      for promise in promises { promise.fulfil(nil) }
    }
  }
}

extension Event {
  /// Says whether the list of live members, or what one of them owns, may be another after the
  /// event.
  fileprivate var mayChangePeers: Bool {
    switch self {
    case .joined, .leaving, .left, .down, .up, .replaced: true
    case .expired, .keySet, .keyDeleted, .nameConflict: false
    }
  }

  /// Says whether a live peer fewer may be there after the event.
  fileprivate var mayLeaveNodeAlone: Bool {
    switch self {
    case .left, .down, .expired: true
    case .joined, .leaving, .up, .keySet, .keyDeleted, .replaced, .nameConflict: false
    }
  }
}
