import GrapevineCore
import GrapevineMaps
import GrapevineTransport

/// A map that any member writes, and that lasts as long as one member that uses it runs.
///
/// ```swift
/// let flags = try await node.sharedMap(ClusterKey<Bool>("flags/"))
/// try await flags.set("beta", true)
/// print(flags.current["beta"] ?? false)
/// for await all in flags { print(all) }
/// ```
///
/// The last write of a key wins, and a deleted key doesn't come back.
///
/// A loop gets the current entries first, and again after each change. A slow loop skips to the
/// latest entries. It ends when the node is closed or loses its name, or its task is cancelled.
public struct SharedMap<Value: Sendable>: AsyncSequence, Sendable {
  fileprivate let driver: MapDriver<Value>

  /// The entries that this node knows, without those whose values don't decode.
  ///
  /// - Complexity: O(1), and O(log n) for each entry that has changed since the last read.
  public var current: Snapshot { driver.current }

  /// Sets `key` to `value`, and returns when all live members hold the write.
  ///
  /// - Throws: ``NodeError`` with one of these codes:
  ///   - `replicationIncomplete` if some member hasn't confirmed in time, or `cancelled` if the
  ///     task was cancelled. The write may take effect all the same.
  ///   - `unreached` if the node is cut off until the timeout.
  ///   - `invalidChange` if the map is full, or the key or the value is too large.
  ///   - `invalidValue` if the value can't be encoded.
  ///   - `left`, `nameTaken` or `closed` if the node is no longer active.
  public func set(_ key: String, _ value: Value, timeout: Duration = .seconds(10))
    async throws(NodeError)
  {
    try await driver.write(.some(value), to: key, timeout: timeout)
  }

  /// Deletes `key`, and returns when all live members know that.
  ///
  /// - Throws: The same errors as ``set(_:_:timeout:)``.
  public func delete(_ key: String, timeout: Duration = .seconds(10)) async throws(NodeError) {
    try await driver.write(.none, to: key, timeout: timeout)
  }

  /// Returns the map's entries and deletes as bytes that you can store.
  ///
  /// - Complexity: O(n log n).
  public func snapshot() -> [UInt8] { driver.snapshot() }

  /// Merges a stored snapshot into the map; later writes and deletes beat its entries.
  ///
  /// - Throws: The same errors as ``set(_:_:timeout:)``. The code is also `invalidChange` if the
  ///   snapshot is damaged, belongs to another map, or comes too late for a restarted map.
  public func merge(_ snapshot: some Sequence<UInt8>, timeout: Duration = .seconds(10))
    async throws(NodeError)
  {
    let bytes = Array(snapshot)
    try await driver.change(driver.rules.name, timeout: timeout) {
      (replica, now) throws(MapRefusal) in try replica.merge(bytes, now: now)
    }
  }

  /// Waits until another member that stays has loaded the map; false after `timeout`.
  package func waitForPeer(timeout: Duration) async throws(NodeError) -> Bool {
    try await driver.wait(until: MonotonicClock.now() + timeout, for: \.hasPeer)
  }

  /// Creates an iterator that starts with the current entries.
  public func makeAsyncIterator() -> Iterator { Iterator(driver: driver) }

  /// An iterator over the map's states.
  public struct Iterator: AsyncIteratorProtocol {
    private let driver: MapDriver<Value>
    private var last: Snapshot?

    fileprivate init(driver: MapDriver<Value>) { self.driver = driver }

    /// The next entries; nil once the sequence has ended or the task is cancelled.
    public mutating func next(
      isolation actor: isolated (any Actor)? = #isolation
    ) async -> Snapshot? {
      guard let next = await driver.next(after: last, isolation: actor) else { return nil }
      last = next
      return next
    }
  }
}

extension Node {
  /// Returns the shared map with the name and the type of `key`, once this node has loaded it.
  ///
  /// The node holds the map until it stops. A second call returns the same map.
  ///
  /// - Parameters:
  ///   - key: The map's name of up to 100 bytes, and the type of its values.
  ///   - entryLimit: The number of entries from which this node refuses to add keys.
  ///   - timeToLive: How long each entry lasts after its last write, or nil for no limit. Pass the
  ///     same on all members; otherwise the shortest applies.
  ///   - timeout: The longest time to wait for the seeds and for the entries.
  /// - Returns: The map.
  /// - Throws: ``NodeError`` with one of these codes:
  ///   - `unreached` or `keysMissing` if the cluster or the entries weren't there in time.
  ///   - `invalidChange` if an argument is out of range, or differs from an earlier call's.
  ///   - `left`, `nameTaken`, `closed` or `cancelled` if the node or the task has stopped.
  public func sharedMap<Value>(
    _ key: ClusterKey<Value>,
    entryLimit: Int = 100_000,
    timeToLive: Duration? = nil,
    timeout: Duration = .seconds(60)
  ) async throws(NodeError) -> SharedMap<Value> {
    func require(_ condition: Bool, _ reason: @autoclosure () -> String) throws(NodeError) {
      guard condition else { throw NodeError(.invalidChange, value: key.name, reason: reason()) }
    }
    let nameSizes = 1...MapRules.nameSizeLimit
    try require(nameSizes ~= key.name.utf8.count, "a map's name has 1 to \(nameSizes.count) bytes")
    try require(entryLimit > 0, "entryLimit is \(entryLimit): it must be positive")
    try require(timeToLive ?? .seconds(1) > .zero, "a time to live must be positive")
    var rules = runtime.inspectEngine { engine, _ in MapRules(name: key.name, engine.configuration)
    }
    (rules.entryLimit, rules.lifetime) = (entryLimit, timeToLive.map(TimeAmount.init))
    let deadline = MonotonicClock.now() + timeout
    try await waitForCluster(of: key.name, until: deadline)
    let known: any Sendable = maps.withLock { maps in
      let driver = maps[NameKey(name: key.name)] ?? MapDriver(rules, codec: key.codec, node: self)
      maps[NameKey(name: key.name)] = driver
      return driver
    }
    guard let driver = known as? MapDriver<Value>, driver.rules == rules else {
      let reason = "this node already uses the map with another type, limit or time to live"
      throw NodeError(.invalidChange, value: key.name, reason: reason)
    }
    guard try await driver.wait(until: deadline, for: \.isLoaded) else {
      let reason = "the members that use the map haven't sent it in time: try grapevine doctor"
      throw NodeError(.keysMissing, value: key.name, reason: reason)
    }
    return SharedMap(driver: driver)
  }

  /// Waits until the node may take its peers for the cluster, by the rule that locks follow.
  private func waitForCluster(of map: String, until deadline: Instant) async throws(NodeError) {
    _ = try await sender.waitForMembers(until: deadline, topic: map)
    var obstacle: SearchObstacle? {
      runtime.inspectEngine { engine, _ in engine.roster == nil ? engine.searchObstacle : nil }
    }
    await peerPublisher.waiters.wait(
      for: obstacle == nil || !hub.isMember,
      until: deadline,
      on: loop
    )
    try hub.checkActive(name)
    guard let obstacle else { return }
    guard !Task.isCancelled else { throw .cancelled(name) }
    let reason =
      "other members may have the map, and \(obstacle.rawValue): "
      + "correct the seeds, or run grapevine recover if they are gone for good"
    throw NodeError(.unreached, value: map, reason: reason, failures: seedFailures)
  }
}
