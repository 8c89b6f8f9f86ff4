import GrapevineCore
import GrapevineRequests
import GrapevineTransport
import Synchronization

/// Dispatches the engine's events to watchers, views, waiting calls and the log.
///
/// `collect` runs under the engine's lock and only enqueues. `deliver` runs after unlocking and
/// wakes the consumers that have queued items. The hub's lock may be acquired while the engine's
/// lock is held, never in the opposite order.
final class NodeHub: Sendable {
  private struct State {
    var subscribers = ObjectList<Subscriber>()
    /// The subscribers whose queues have overflowed during the engine's current input.
    var overflowed: ObjectList<Subscriber> = ObjectList()
    /// The number of subscribers that take events about keys.
    var entrySubscriberCount: Int = 0
    /// Callbacks that `deliver` runs after waking the subscribers.
    var callbacks: [@Sendable () -> Void] = []
  }

  private let state = Locked(State())
  private let needsDelivery = Atomic(false)
  private let needsSnapshot: Atomic<Bool> = Atomic(false)
  private let drainOverruns = Atomic(0)
  private let name: String
  /// How far the node has come in leaving or closing; no other lock is acquired under this one.
  let lifecycle: Locked<Lifecycle> = Locked(Lifecycle())
  /// Tasks that wait for the leave to finish.
  let leaveWaiters: Waiters = Waiters()
  let log: NodeLog
  let requests: RequestTable
  let joins: JoinDriver
  let messages: MessageRouter
  let views = ViewRouter()
  let failures: FailureLog
  let decodingFailures: DecodingFailures
  /// Recent changes, for the status page; nil if the page is off.
  let journal: ChangeJournal?
  /// The state of lock rings, for the status page; nil if the page is off.
  let rings: RingMonitor?
  /// Tasks that wait for the renewal of a lease.
  let leaseWaiters: Waiters = Waiters()
  /// Tasks that wait for the end of a reachability check.
  let checkWaiters: Waiters = Waiters()
  /// Waits until the program's supervisor asks the current task to end.
  let taskShutdown: Locked<(@Sendable () async throws -> Void)?> = Locked(nil)
  private let peerPublisher: PeerPublisher

  /// Creates the hub of the node `name`.
  init(
    name: String,
    log: NodeLog,
    peerPublisher: PeerPublisher,
    journal: ChangeJournal?,
    tracer: (any CallTracer)?,
    joins: JoinDriver
  ) {
    self.name = name
    self.log = log
    failures = FailureLog(log: log)
    decodingFailures = DecodingFailures(log: log)
    requests = RequestTable(name: name)
    self.peerPublisher = peerPublisher
    self.journal = journal
    rings = journal == nil ? nil : RingMonitor()
    let topics = journal == nil ? nil : TopicTable()
    messages = MessageRouter(
      topics: topics,
      tracer: tracer,
      failures: failures,
      peerPublisher: peerPublisher
    )
    self.joins = joins
  }

  /// The number of watchers and event streams.
  var subscriberCount: Int { state.withLock { $0.subscribers.count } }
}

extension NodeHub {
  var drainOverrunCount: Int { drainOverruns.load(ordering: .relaxed) }

  /// Counts and logs work that still runs after the drain period of its lock ring.
  func recordDrainOverrun(ring: String, key: String, drain: Duration) {
    drainOverruns.add(1, ordering: .relaxed)
    log.report(
      .init(.drain, ring),
      .recurring,
      .warning,
      "work outlasts the drain period, so it may run beside that of the next holder",
      [
        "ring": ring, "key": key, "drain": drain.readable,
        "fix": "end the work sooner when it is cancelled; if you pass a `drain`, raise it",
      ]
    )
  }
}

extension NodeHub: NodeRuntimeDelegate {
  var wantsEntries: Bool {
    state.withLock { $0.entrySubscriberCount > 0 } || !views.isEmpty || log.wantsEntries
      || journal != nil
  }

  func collect(_ event: EngineEvent, now: Instant) {
    if case .message(let event) = event {
      messages.collect(event, now: now)
      // Only missed messages are logged; other message events need not wake watchers or the log.
      guard case .missed = event else { return }
    }
    state.withLock { state in
      switch event {
      case .member(let event):
        for case let subscriber? in state.subscribers.slots where subscriber.queue.append(event) {
          state.overflowed.insert(subscriber)
          needsSnapshot.store(true, ordering: .relaxed)
        }
        views.collect(event)
        if event.mayChangePeers { peerPublisher.recordChange() }
      case .joining(let action):
        joins.collect(action)
        state.callbacks.append { [joins] in joins.perform(action) }
      case .replicationFinished(let ticket, _), .replicationUnheard(let ticket):
        requests.report(event, on: .replication(ticket))
      case .reachabilityChecked(let ticket, _): requests.report(event, on: .reachability(ticket))
      case .lockGranted(let id, _), .lockLost(let id, _), .lockQueued(let id):
        requests.report(event, on: .lock(id))
      case .leaveFinished(let asked, let acknowledged):
        let report = LeaveReport(asked: asked, acknowledged: acknowledged)
        lifecycle.withLock { $0.phase = .left(report) }
        state.callbacks.append(leaveWaiters.wake)
        views.collectStatus(of: name)
        peerPublisher.recordChange()
      case .superseded(let winner, _):
        lifecycle.withLock { $0.successor = winner }
        peerPublisher.recordChange()
        // Subscribers can still read the events that are already queued.
        let subscribers = state.subscribers
        state.subscribers = ObjectList()
        state.callbacks.append { for subscriber in subscribers { subscriber.finish() } }
        state.callbacks.append(messages.end)
        state.callbacks.append(views.end)
      case .generationRaised:
        views.collectStatus(of: name)
        peerPublisher.recordChange()
      case .detail(.announced(let scope)): rings?.add(scope)
      case .detail(.leaseRenewed): state.callbacks.append(leaseWaiters.wake)
      case .peerChanged, .moved: peerPublisher.recordChange()
      case .answersByStreamOnly, .wasPaused, .stateRefused, .addressShared, .heardButNotReached,
        .mute, .detail, .message, .joinFinished:
        break
      }
    }
    log.collect(event)
    journal?.record(event, now: now)
    needsDelivery.store(true, ordering: .sequentiallyConsistent)
  }

  func finishCollecting(in engine: borrowing Engine, now: Instant) {
    guard needsSnapshot.exchange(false, ordering: .relaxed) else { return }
    for subscriber in state.withLock({ exchange(&$0.overflowed, with: ObjectList()) }) {
      subscriber.queue.recordSnapshot(engine, now: now)
    }
  }

  func collectOwnChanges(after version: Version, in engine: borrowing Engine) -> Bool {
    guard views.collectOwnChanges(after: version, in: engine) else { return false }
    needsDelivery.store(true, ordering: .sequentiallyConsistent)
    return true
  }

  func review(_ engine: inout Engine, now: Instant) -> Bool {
    defer { if engine.wantsProblems { engine.supply(log.problems.current) } }
    let indexes = views.removeOutdatedIndexes(in: &engine)
    if !indexes.isEmpty {
      state.withLock { $0.callbacks.append { withExtendedLifetime(indexes) {} } }
    }
    guard log.review(&engine, now: now) || !indexes.isEmpty else { return false }
    needsDelivery.store(true, ordering: .sequentiallyConsistent)
    return true
  }

  func deliver() {
    defer { messages.deliver() }
    guard needsDelivery.exchange(false, ordering: .sequentiallyConsistent) else { return }
    let (subscribers, callbacks) = state.withLock { state in
      defer { state.callbacks = [] }
      return (state.subscribers.slots, state.callbacks)
    }
    log.wake()
    peerPublisher.wake()
    views.deliver()
    for case let subscriber? in subscribers {
      subscriber.reportIfStuck(to: failures)
      subscriber.wake()
    }
    for callback in callbacks { callback() }
    requests.deliver()
  }
}

extension NodeHub {
  /// Registers `subscriber` for future events, or finishes its queue if the node has stopped.
  ///
  /// Call this under the engine's lock to make it atomic with another operation, such as a
  /// snapshot.
  func add(_ subscriber: Subscriber) {
    state.withLock { state in
      if endReason(name) != nil {
        subscriber.queue.finish()
      } else {
        state.subscribers.append(subscriber)
        if subscriber.queue.wantsEntries { state.entrySubscriberCount += 1 }
      }
    }
  }

  func remove(_ subscriber: Subscriber) {
    state.withLock { state in
      guard state.subscribers.contains(subscriber) else { return }
      state.subscribers.remove(subscriber)
      if subscriber.queue.wantsEntries { state.entrySubscriberCount -= 1 }
    }
  }

  /// Drops the events that watchers and event streams haven't received yet.
  func discardEvents() {
    for subscriber in state.withLock({ $0.subscribers }) { subscriber.queue.discard() }
  }

  /// Makes the next delivery show a step of the node's leave; call this under the engine's lock.
  func collectLeaveStep() {
    views.collectStatus(of: name)
    peerPublisher.recordChange()
    state.withLock { $0.callbacks.append(messages.progress.wake) }
    needsDelivery.store(true, ordering: .sequentiallyConsistent)
  }

  /// Ends all subscriptions and waits; call this after closing the runtime.
  func finishClosing() {
    let last = state.withLock { state in
      let last = state
      state.subscribers = ObjectList()
      state.callbacks = []
      return last
    }
    for subscriber in last.subscribers { subscriber.finish() }
    for callback in last.callbacks { callback() }
    requests.end()
    messages.end()
    views.end()
    leaveWaiters.wake()
    leaseWaiters.wake()
  }
}

extension Event {
  /// Whether the event can change the list of live members or the shard keys that they own.
  fileprivate var mayChangePeers: Bool {
    switch self {
    case .joined, .leaving, .left, .down, .up, .replaced: true
    case .expired, .keySet, .keyDeleted, .nameConflict: false
    }
  }
}
