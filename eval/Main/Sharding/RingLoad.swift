internal import EvalScenarios
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Measures the cost of a lock ring with many keys at startup, and when a member joins or leaves.
final class RingLoad: Sendable {
  private struct Record {
    /// The time at which each key lost its holder, for keys that currently have none.
    var freedAt: [String: ContinuousClock.Instant] = [:]
    var servedCount = 0
    var startCount = 0
    var lastStartAt = ContinuousClock.now
    var longestGap = Duration.zero
  }

  private let keys: [String]
  private let record = Locked(Record())
  private let nodes = Locked<[Node]>([])

  /// The ring counts as settled after this much time without any work starting.
  ///
  /// The time is longer than a grace period.
  private static let quietTime = Duration.seconds(3)
  private static let timeout = Duration.seconds(300)

  private init(keyCount: Int) {
    keys = (0..<keyCount).map { "key-\($0)" }
  }

  static func run(_ measurement: Measurement) throws -> Outcome {
    let options = measurement.options
    let load = RingLoad(keyCount: options.keyCount)
    let result = Locked<Result<Column.Rows, any Error>?>(nil)
    Task { [count = options.nodes] in
      let rows = await Task { try await load.steps(workerCount: count) }.result
      for node in load.nodes.withLock({ $0 }) { node.close() }
      result.withLockNotifying { $0 = rows }
    }
    measurement.progress.report("workers start, one joins, and one leaves")
    let rows = try result.wait { $0 }.get()
    let columns = [
      Column("s", "time_s", digits: 1), Column("processor s", "processor_s", digits: 1),
      Column("traffic MiB", "traffic_mib", digits: 1), Column("starts", "starts"),
      Column("gap ms", "longest_gap_ms"), Column("peak MiB", "peak_mib"),
    ]
    var outcome = Outcome()
    outcome.figures = [("steps", .object(rows))]
    outcome.lines = TextTable.lines("", columns, rows)
    return outcome
  }

  private func steps(workerCount: Int) async throws -> Column.Rows {
    let start = try await measure {
      for _ in 0..<workerCount { try await startNode() }
      for node in nodes.withLock({ $0 }) { try await serve(on: node) }
    }
    let join = try await measure { try await serve(on: startNode()) }
    let leave = try await measure { try nodes.withLock { $0.first }?.announceLeaving() }
    return [("all start", start), ("one joins", join), ("one leaves", leave)]
  }

  @discardableResult
  private func startNode() async throws -> Node {
    var configuration = Node.Configuration()
    configuration.name = "worker-\(nodes.withLock { $0.count })"
    configuration.bind = "127.0.0.1:0"
    configuration.logSink = nil
    let node = try Node(configuration)
    if let first = nodes.withLock({ $0.first }) { try await node.join([first.address.description]) }
    nodes.withLock { $0.append(node) }
    return node
  }

  private func serve(on node: Node) async throws {
    let placement = node.attach(try HashRing<Peer>(tokensPerNode: 256))
    let evenKeys = keys.count <= LockRing.listedKeyLimit ? keys : []
    try await node.changeShardState(to: .participant)
    Task {
      try await node.withLocks(prefix: "keys", placement: placement, evenly: evenKeys) { ring in
        try await ring.serve(keys) { await self.work(on: $0) }
      }
    }
  }

  private func work(on lock: OwnershipLock) async {
    record.withLock { record in
      if let freedAt = record.freedAt.removeValue(forKey: lock.key) {
        record.longestGap = max(record.longestGap, .now - freedAt)
      }
      record.servedCount += 1
      record.startCount += 1
      record.lastStartAt = .now
    }
    await lock.waitUntilLost()
    record.withLock { record in
      record.servedCount -= 1
      record.freedAt[lock.key] = .now
    }
  }

  /// Applies a change, waits until the ring has settled, and returns the cost.
  private func measure(_ change: () async throws -> Void) async throws -> JSON {
    let (begin, processorTime, size) = (ContinuousClock.now, MachineClock.processorTime, bytesSent)
    record.withLock { ($0.startCount, $0.longestGap) = (0, .zero) }
    try await change()
    while !record.withLock({ isSettled($0, since: begin) }) {
      guard .now < begin + Self.timeout else { throw CommandError("the ring doesn't settle") }
      try await Task.sleep(for: .milliseconds(100))
    }
    let (starts, end, gap) = record.withLock { ($0.startCount, $0.lastStartAt, $0.longestGap) }
    return [
      "time_s": max(.zero, end - begin).seconds,
      "processor_s": MachineClock.processorTime.duration(since: processorTime).seconds,
      "traffic_mib": Double(bytesSent - size) / 1_048_576, "starts": starts,
      "longest_gap_ms": gap.milliseconds, "peak_mib": ProcessMemory.peak / 1_048_576,
    ]
  }

  /// Returns whether all keys are served and no work has started for ``quietTime``.
  ///
  /// A large ring must also have moved at least one key, because its first move can take a long
  /// time. A small ring is exempt, because a change may move none of its keys.
  private func isSettled(_ record: Record, since begin: ContinuousClock.Instant) -> Bool {
    let mustMove = keys.count > LockRing.listedKeyLimit
    return record.servedCount >= keys.count && (record.startCount > 0 || !mustMove)
      && .now >= max(record.lastStartAt, begin) + Self.quietTime
  }

  private var bytesSent: Int {
    nodes.withLock { $0 }.map(\.counters).reduce(0) { $0 + $1.packetBytesOut + $1.streamBytesOut }
  }
}
