import GrapevineCore
import GrapevineTransport
import Synchronization

/// Publishes a node's peer list, and notifies observers and waiting tasks when it changes.
///
/// Each change increments a counter under the engine's lock. A sharder checks the counter on every
/// call and refreshes itself if needed, so an observer never sees a sharder that predates the
/// change.
final class PeerPublisher: Sendable {
  /// The peers, and the change count at which they were read.
  struct Snapshot: Sendable {
    var peers: [Peer]
    var changeCount: UInt64
  }

  private struct State {
    weak var runtime: NodeRuntime?
    var delivery: Delivery?
    var observers = ObjectList<PeerSubscriber>()
    /// The snapshot that was last delivered to the observers.
    var lastDelivered: Snapshot?
    /// The last snapshot, and the engine's own count of changes at that time.
    var cached: (snapshot: Snapshot, membershipChanges: UInt64)?
    var notifyingThread: UInt?
    var isClosed = false
  }

  private let state = Locked(State())
  /// Tasks that wait for a change, or for the node to close.
  let waiters: Waiters = Waiters()
  private let changes = Atomic<UInt64>(0)
  /// The change count at the last call of `wake`.
  private let changeCountAtWake = Atomic<UInt64>(0)

  /// Connects the publisher to its node; must be called before any observer is added.
  func start(runtime: NodeRuntime, thread: DeliveryThread) {
    let delivery = Delivery(
      thread: thread,
      hasPending: { [weak self] in self?.hasPendingUpdate ?? false },
      deliverNext: { [weak self] in self?.notifyObservers() ?? false }
    )
    state.withLock { state in
      state.runtime = runtime
      state.delivery = delivery
    }
  }

  /// The number of times that the peers have changed.
  var changeCount: UInt64 { changes.load(ordering: .acquiring) }

  /// Returns the current peers, sorted by the bytes of their names.
  func snapshot() -> Snapshot {
    let (runtime, cached) = state.withLock { ($0.runtime, $0.cached) }
    guard let runtime else { return Snapshot(peers: [], changeCount: changeCount) }
    let counts = runtime.driver.withState { (changeCount, $0.engine.membershipChanges) }
    if let cached, (cached.snapshot.changeCount, cached.membershipChanges) == counts {
      return cached.snapshot
    }
    let peers = runtime.members(withEntries: false).compactMap(\.peer)
    let snapshot = Snapshot(peers: peers, changeCount: counts.0)
    state.withLock { $0.cached = (snapshot, counts.1) }
    return snapshot
  }

  /// Records a change of the peers; must be called under the engine's lock.
  func recordChange() {
    changes.add(1, ordering: .acquiringAndReleasing)
  }

  /// Wakes observers and waiting tasks after a change; must be called with no lock held.
  func wake() {
    let count = changeCount
    guard changeCountAtWake.exchange(count, ordering: .acquiringAndReleasing) != count else {
      return
    }
    state.withLock { $0.delivery }?.wake()
    waiters.wake()
  }

  /// Removes all observers and ends all waits for a change.
  func end() {
    // Release the observers outside the lock, since their deinitializers can call the publisher.
    let observers = state.withLock { state in
      state.isClosed = true
      defer { state.observers = ObjectList() }
      return state.observers
    }
    withExtendedLifetime(observers) { waiters.wake() }
  }

  /// Waits until no observer is running; call this after `end` has removed all observers.
  ///
  /// An observer may call this too, and doesn't wait for itself.
  func waitForObservers() {
    let currentThread = NativeThread.currentID
    state.wait { state in
      state.notifyingThread == nil || state.notifyingThread == currentThread ? () : nil
    }
  }
}

// MARK: Observers

/// A peer callback that stays registered until it returns false.
final class PeerSubscriber: Sendable {
  let notify: @Sendable ([Peer]) -> Bool

  init(_ notify: @escaping @Sendable ([Peer]) -> Bool) {
    self.notify = notify
  }
}

extension PeerPublisher {
  func add(_ observer: PeerSubscriber) {
    let current = snapshot()
    state.withLock { state in
      guard !state.isClosed else { return }
      // Reset the baseline for the first observer, so that it is notified only of later changes.
      if state.observers.isEmpty, state.notifyingThread == nil { state.lastDelivered = current }
      state.observers.append(observer)
    }
  }

  func remove(_ observer: PeerSubscriber) {
    state.withLock { $0.observers.remove(observer) }
  }

  var observerCount: Int { state.withLock { $0.observers.count } }

  private var hasPendingUpdate: Bool {
    state.withLock { state in
      !state.isClosed && !state.observers.isEmpty && state.lastDelivered?.changeCount != changeCount
    }
  }

  /// Calls all observers with the current peers, if the peers have changed since the last delivery.
  private func notifyObservers() -> Bool {
    guard hasPendingUpdate else { return false }
    let current = snapshot()
    let observers: [PeerSubscriber?] = state.withLock { state in
      defer { state.lastDelivered = current }
      guard !state.isClosed, state.lastDelivered?.peers != current.peers else { return [] }
      state.notifyingThread = NativeThread.currentID
      return state.observers.slots
    }
    guard !observers.isEmpty else { return true }
    defer { state.withLockNotifying { $0.notifyingThread = nil } }
    for case let observer? in observers {
      let isRegistered = state.withLock { $0.observers.contains(observer) }
      guard isRegistered, !observer.notify(current.peers) else { continue }
      remove(observer)
    }
    return true
  }

  /// Waits until the peers have changed since `changeCount`, or the node is closed.
  func waitForChange(since changeCount: UInt64) async {
    await waiters.wait { self.changeCount != changeCount || state.withLock { $0.isClosed } }
  }
}
