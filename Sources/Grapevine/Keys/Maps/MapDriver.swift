import GrapevineCore
import GrapevineMaps
import GrapevineTransport

/// Runs a ``MapReplica`` on a node's keys, and keeps its decoded values.
///
/// Each read catches up first, and a task does so while nobody reads. It doesn't retain the node.
final class MapDriver<Value: Sendable>: SnapshotSource {
  private struct State {
    weak var node: Node?
    var replica: MapReplica
    var values: SharedMap<Value>.Snapshot = SharedMap<Value>.Snapshot()
    var wakesAt: Instant = .zero
    /// Why the node has refused the replica's last changes.
    var failure: NodeError?
    var confirmedVersion: Version = 0
    var isConfirming: Bool = false
  }

  let rules: MapRules
  let reader: FeedReader
  private let codec: Codec<Value>
  private let decoder: ReportingDecoder<Value>
  private let sender: MessageSender
  private let state: Locked<State>
  private let confirmations: Waiters = Waiters()

  init(_ rules: MapRules, codec: Codec<Value>, node: Node) {
    (self.rules, self.codec, sender) = (rules, codec, node.sender)
    decoder = ReportingDecoder(codec, hub: node.hub)
    reader = FeedReader(.prefix(rules.prefix), outlivesMembers: true, node: node)
    let (time, now) = (WallClock.microsecondsSince1970(), MonotonicClock.now())
    state = Locked(State(node: node, replica: MapReplica(rules, wallMicroseconds: time, now: now)))
    Task.detached { [self] in await run() }
  }

  private var hasEnded: Bool { reader.hasEnded }
  var latest: SharedMap<Value>.Snapshot { state.withLock { $0.values } }

  var current: SharedMap<Value>.Snapshot {
    state.withLock { state in
      if reader.feed.hasChanges || rules.lifetime != nil && MonotonicClock.now() >= state.wakesAt {
        catchUp(&state)
      }
      return state.values
    }
  }

  func snapshot() -> [UInt8] {
    state.withLock { state in
      catchUp(&state)
      return state.replica.snapshot(now: MonotonicClock.now())
    }.bytes
  }

  /// Waits until the replica satisfies `condition`; returns false at `deadline`.
  func wait(until deadline: Instant, for condition: (MapReplica) -> Bool) async throws(NodeError)
    -> Bool
  {
    var (holds, failure): (Bool, NodeError?) = (false, nil)
    func check() -> Bool {
      state.withLock { state in
        catchUp(&state)
        (holds, failure) = (condition(state.replica), state.failure)
      }
      return holds || failure != nil || hasEnded
    }
    await reader.feed.readers.wait(for: check(), until: deadline, on: sender.loop)
    guard !holds else { return true }
    if let failure { throw failure }
    try sender.hub.checkActive(sender.name)
    guard !Task.isCancelled else { throw .cancelled(sender.name) }
    return false
  }
}

// MARK: Writing

extension MapDriver {
  /// Sets a key, or deletes it if `value` is nil.
  func write(_ value: Value?, to key: String, timeout: Duration) async throws(NodeError) {
    let bytes = try value.map { (value) throws(NodeError) in try codec.encode(value, for: key) }
    try await change(key, timeout: timeout) { (replica, now) throws(MapRefusal) in
      [try replica.write(bytes, to: key, now: now)]
    }
  }

  /// Publishes the changes that `make` returns, and waits until the live members hold them.
  func change(
    _ subject: String,
    timeout: Duration,
    _ make: (inout MapReplica, Instant) throws(MapRefusal) -> [Change]
  ) async throws(NodeError) {
    let deadline = MonotonicClock.now() + timeout
    _ = try await sender.waitForMembers(until: deadline, topic: subject)
    let (node, version) = try state.withLock { (state) throws(NodeError) -> (Node, Version) in
      guard let node = state.node else { throw .closed(sender.name) }
      if reader.feed.hasChanges { catchUp(&state) }
      let changes: [Change]
      do throws(MapRefusal) {
        changes = try make(&state.replica, MonotonicClock.now())
      } catch {
        throw NodeError(.invalidChange, value: subject, reason: "\(error)")
      }
      return (node, try node.update(changes))
    }
    do {
      try await confirm(version, on: node, until: deadline)
    } catch  where error.code == .replicationIncomplete {
      let reason = "the write may yet take effect, but " + error.reason
      throw NodeError(error.code, value: subject, reason: reason, members: error.members)
    }
  }

  /// Waits for replication; concurrent writes share one wait, of which a node has only so many.
  private func confirm(_ version: Version, on node: Node, until deadline: Instant)
    async throws(NodeError)
  {
    var (isConfirmed, hasTurn): (Bool, Bool) = (false, false)
    func mayGoOn() -> Bool {
      state.withLock {
        isConfirmed = $0.confirmedVersion >= version
        if !isConfirmed, !$0.isConfirming { ($0.isConfirming, hasTurn) = (true, true) }
      }
      return isConfirmed || hasTurn
    }
    await confirmations.wait(for: mayGoOn(), until: deadline, on: sender.loop)
    defer {
      if hasTurn {
        state.withLock { $0.isConfirming = false }
        confirmations.wake()
      }
    }
    guard !isConfirmed else { return }
    let timeout = Duration(deadline.since(MonotonicClock.now()))
    let reached = try await node.replicate(upTo: nil, timeout: timeout, needsPeer: true)
    state.withLock { $0.confirmedVersion = max($0.confirmedVersion, reached) }
  }
}

// MARK: Catching up

extension MapDriver {
  private func run() async {
    while !hasEnded {
      let (deadline, hasExpired) = state.withLock { state in
        let (before, isDue) = (state.values, MonotonicClock.now() >= state.wakesAt)
        if isDue || reader.feed.hasChanges { catchUp(&state) }
        return (state.wakesAt, isDue && !state.values.isSame(as: before))
      }
      if hasExpired { reader.feed.readers.wake() }
      await reader.feed.readers.wait(until: deadline, on: sender.loop) {
        reader.feed.hasChanges || state.withLock { $0.wakesAt < deadline } || hasEnded
      }
    }
  }

  private func catchUp(_ state: inout State) {
    let now = MonotonicClock.now()
    repeat {
      for update in reader.feed.hasChanges ? reader.read(known: state.replica.memberNames) : [] {
        switch update {
        case .unknown(let name): state.replica.forget(name, now: now)
        case .ended(_, let entries): state.replica.read(last: entries, now: now)
        case .entries(let entries, let member, let isWhole):
          state.replica.read(entries, isWhole: isWhole, of: member, now: now)
        }
      }
    } while publish(&state, now: now)
    state.wakesAt = state.failure == nil ? state.replica.nextDeadline : now + .seconds(1)
    reader.feed.recordSize(state.replica.content.liveCount)
    let changes = state.replica.takeChangedKeys().map { key in
      (key.name, state.replica.content[key]?.value.flatMap { decode($0, of: key.name) })
    }
    state.values.apply(changes)
  }

  /// Makes the changes that the replica asks for, and returns whether there were any.
  private func publish(_ state: inout State, now: Instant) -> Bool {
    let isOutweighed = sender.runtime.inspectEngine { engine, _ in engine.isOutweighed }
    let changes = state.replica.advance(to: now, isOutweighed: isOutweighed)
    state.failure = nil
    guard !changes.isEmpty else { return false }
    do throws(NodeError) {
      guard let node = state.node else { throw .closed(sender.name) }
      try node.update(changes)
      return true
    } catch {
      state.failure = error
      state.replica.handleRefusal()
      return false
    }
  }

  private func decode(_ bytes: [UInt8], of key: String) -> Value? {
    do { return try decoder.decodeQuietly(bytes) } catch {}
    let id = sender.runtime.inspectEngine { engine, _ in engine.localID }
    return try? decoder.decode(bytes, of: rules.name + key, from: id)
  }
}
