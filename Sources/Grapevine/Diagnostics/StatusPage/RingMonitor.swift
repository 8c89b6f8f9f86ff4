import GrapevineCore
import GrapevineHandOver
import GrapevineTransport

/// Tracks all lock rings of the cluster for the status page, even rings that this node isn't in.
///
/// `add` runs under the engine's lock, so it locks only `announced`, a leaf in the lock order.
final class RingMonitor: Sendable {
  /// The details that are available only for rings that this node has joined.
  struct Membership: Sendable {
    let prefix: String
    /// The keys that this node holds, serves or waits for.
    let keys: @Sendable () -> [RingKey]
  }

  struct Ring: Sendable {
    let scope: LockScope
    var history = RingHistory()
    var membership: Membership?

    var name: String? { membership?.prefix ?? history.name }
  }

  private struct State {
    var rings: [LockScope: Ring] = [:]
    var changeCount: UInt64?
  }

  /// The maximum number of tracked rings; at the limit, rings without members are evicted.
  private static let ringLimit = 256
  /// The minimum interval between background refreshes.
  private static let refreshInterval = Duration.milliseconds(100)

  private let state = Locked(State())
  private let announced = Locked<Set<LockScope>>([])

  /// Records that a member has an entry for this ring.
  func add(_ scope: LockScope) {
    announced.withLock { if $0.count < Self.ringLimit { $0.insert(scope) } }
  }

  /// Records this node's membership in a ring; nil means that the node has left the ring.
  func set(_ membership: Membership?, in scope: LockScope) {
    state.withLock { state in
      state.rings[scope, default: Ring(scope: scope)].membership = membership
      Self.evictEmptyRingsIfFull(&state)
    }
  }

  /// Keeps the rings up to date, until the node is closed.
  func follow(
    _ runtime: NodeRuntime,
    _ hub: NodeHub,
    _ peerPublisher: PeerPublisher,
    on loop: Node.Loop
  ) async {
    while !hub.isClosed {
      let count = peerPublisher.changeCount
      if !rings(at: count, runtime).isEmpty { await loop.sleep(for: Self.refreshInterval) }
      await peerPublisher.waitForChange(since: count)
    }
  }

  /// Returns all rings, including empty ones, after refreshing them if `changeCount` has changed.
  func rings(at changeCount: UInt64, _ runtime: NodeRuntime) -> [Ring] {
    state.withLock { state in
      if state.changeCount != changeCount { update(&state, runtime) }
      state.changeCount = changeCount
      return state.rings.map(\.value)
    }
  }

  private func update(_ state: inout State, _ runtime: NodeRuntime) {
    for scope in announced.withLock({ exchange(&$0, with: []) }) where state.rings[scope] == nil {
      Self.evictEmptyRingsIfFull(&state)
      if state.rings.count < Self.ringLimit { state.rings[scope] = Ring(scope: scope) }
      refresh(scope, &state, runtime)
    }
    for scope in state.rings.map(\.key) { refresh(scope, &state, runtime) }
  }

  private func refresh(_ scope: LockScope, _ state: inout State, _ runtime: NodeRuntime) {
    let (snapshot, now) = runtime.inspectEngine { ($0.snapshot(of: scope, now: $1), $1) }
    state.rings[scope]?.history.update(snapshot, of: scope, now: now)
  }

  private static func evictEmptyRingsIfFull(_ state: inout State) {
    guard state.rings.count >= ringLimit else { return }
    state.rings = state.rings.filter { $1.membership != nil || !$1.history.members.isEmpty }
  }
}
