internal import Grapevine
internal import GrapevineCore
internal import GrapevineTransport

/// A group of real nodes that serve the keys of one lock ring, and record the holder of each key.
final class WorkerGroup: Sendable {
  struct Record {
    var locks: [String: (worker: String, lock: OwnershipLock)] = [:]
    var freedAt: [String: ContinuousClock.Instant] = [:]
    var longestGap = Duration.zero
    var moves = 0
    var heldTwice = 0

    var keysPerWorker: [Int] {
      Dictionary(grouping: locks.values, by: \.worker).values.map(\.count).sorted(by: >)
    }
  }

  let keys: [String]
  private let label: String
  private let record = Locked(Record())
  private let nodes = Locked<[Node]>([])

  /// Creates a group.
  ///
  /// The cluster label `label` keeps different groups apart, even if a port is reused.
  init(label: String, keyCount: Int) {
    self.label = label
    keys = (0..<keyCount).map { "shard-\($0)" }
  }

  /// Starts a node, and joins it to the group's first node.
  func start(_ name: String, bind: String = "127.0.0.1:0") async throws -> Node {
    var configuration = Node.Configuration()
    configuration.name = name
    configuration.bind = bind
    configuration.gossip.label = label
    configuration.logSink = nil
    let node = try Node(configuration)
    let first = nodes.withLock { nodes in
      defer { nodes.append(node) }
      return nodes.first
    }
    if let first { try await node.join([first.address.description]) }
    return node
  }

  /// Starts a node that serves keys until it announces that it is leaving, or is closed.
  func startWorker(_ name: String, bind: String = "127.0.0.1:0") async throws -> Node {
    let node = try await start(name, bind: bind)
    Task {
      try await withRing(node) { try await $0.serve(keys) { await self.serve($0, as: name) } }
      defer { node.close() }
      try await node.leave()
    }
    return node
  }

  func withRing<Result>(_ node: Node, _ body: (LockRing) async throws -> Result) async throws
    -> Result
  {
    let placement = node.attach(try HashRing<Peer>(tokensPerNode: 256))
    return try await node.withLocks(prefix: "shards", placement: placement, evenly: keys, body)
  }

  /// Waits up to 30 s until `count` workers serve all keys in even shares.
  ///
  /// - Returns: The statistics since the previous call.
  @discardableResult
  func settle(on count: Int) async throws -> Record {
    var snapshot = Record()
    for _ in 0..<60 {
      try await Task.sleep(for: .milliseconds(500))
      snapshot = record.withLock { $0 }
      let shares = snapshot.keysPerWorker
      let isComplete = shares.count == count && snapshot.locks.count == keys.count
      if isComplete, shares[0] - shares[count - 1] <= 1 { break }
    }
    record.withLock { ($0.longestGap, $0.moves) = (.zero, 0) }
    return snapshot
  }

  func close() {
    for node in nodes.withLock({ $0 }) { node.close() }
  }

  private func serve(_ lock: OwnershipLock, as worker: String) async {
    record.withLock { record in
      if record.locks.updateValue((worker, lock), forKey: lock.key) != nil { record.heldTwice += 1 }
      guard let freedAt = record.freedAt[lock.key] else { return }
      record.longestGap = max(record.longestGap, .now - freedAt)
      record.moves += 1
    }
    await lock.waitUntilLost()
    record.withLock { record in
      guard record.locks[lock.key]?.lock === lock else { return }
      record.locks[lock.key] = nil
      record.freedAt[lock.key] = .now
    }
  }
}
