internal import EvalScenarios
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Measures lock wait times, and how long keys have no holder, while members join and leave.
///
/// Each trial has its own loopback cluster, and all trials run concurrently.
enum HandOver {
  /// A churn pattern in which nodes join periodically and then stay, leave, crash or restart.
  ///
  /// Times are in seconds.
  private struct ChurnPattern {
    enum Fate: String {
      case stay, leave, crash, restart
    }

    let period: Double
    let fate: Fate
    var lifetime = 0.0

    var name: String {
      "join every \(period) s, \(fate)" + (fate == .stay ? "" : " after \(lifetime) s")
    }
  }

  private static let patterns =
    [0.5, 1.5, 3].map { ChurnPattern(period: $0, fate: .stay) }
    + [(0.5, 0), (0.5, 0.5), (0.5, 3), (1.5, 1.5), (3, 3)].map {
      ChurnPattern(period: $0, fate: .crash, lifetime: $1)
    }
    + [
      ChurnPattern(period: 1.5, fate: .leave, lifetime: 0.5),
      ChurnPattern(period: 1.5, fate: .restart, lifetime: 0.5),
    ]

  static func run(_ measurement: Measurement) throws -> Outcome {
    let result = Locked<Result<Outcome, any Error>?>(nil)
    Task {
      let outcome = await Task { try await trials() }.result
      result.withLockNotifying { $0 = outcome }
    }
    measurement.progress.report("members come and go for about 25 s")
    return try result.wait { $0 }.get()
  }

  private static func trials() async throws -> Outcome {
    let waitTasks = patterns.map { pattern in Task { try await longestWait(under: pattern) } }
    let moveTasks =
      [Task { try await measureResizing() }]
      + [false, true].map { crashes in
        Task { try await replaceAll(crashes: crashes) }
      }
    var waits: Column.Rows = []
    var moves: Column.Rows = []
    for (pattern, task) in zip(patterns, waitTasks) {
      waits.append((pattern.name, ["longest_wait_ms": try await task.value.milliseconds]))
    }
    for task in moveTasks { moves += try await task.value }

    var outcome = Outcome()
    outcome.figures = [("waits", .object(waits)), ("moves", .object(moves))]
    let counts = [
      ("fewest", "share_min"), ("most", "share_max"), ("moves", "moves"),
      ("gap ms", "longest_gap_ms"), ("down ms", "detection_ms"),
    ]
    outcome.lines = ["the longest wait for a lock that nobody else wants:", ""]
    outcome.lines += TextTable.lines("other nodes", [Column("ms", "longest_wait_ms")], waits)
    outcome.lines += ["", "keys per worker, and the longest time that one had no holder:", ""]
    outcome.lines += TextTable.lines("", counts.map { Column($0, $1) }, moves)
    for (name, figures) in moves {
      if figures["held_twice"] != 0 { outcome.failures.append("\(name): a key was held twice") }
      if figures["unheld"] != 0 { outcome.failures.append("\(name): a key has no holder") }
    }
    return outcome
  }

  private static func longestWait(under pattern: ChurnPattern) async throws -> Duration {
    let group = WorkerGroup(label: pattern.name, keyCount: 0)
    defer { group.close() }
    let node = try await group.start("worker")
    _ = try await group.start("other")
    try await Task.sleep(for: .seconds(3))
    let end = ContinuousClock.now + .seconds(15)
    async let churn: Void = runChurn(group, pattern, until: end)
    let longest = try await group.withRing(node) { ring in
      var longest = Duration.zero
      for number in 0... {
        let begin = ContinuousClock.now
        guard begin < end else { break }
        _ = try await ring.lock("job-\(number)", timeout: .seconds(60))
        longest = max(longest, .now - begin)
        ring.unlock("job-\(number)")
        try await Task.sleep(for: .milliseconds(70))
      }
      return longest
    }
    try await churn
    return longest
  }

  private static func runChurn(
    _ group: WorkerGroup,
    _ pattern: ChurnPattern,
    until end: ContinuousClock.Instant
  ) async throws {
    // Use a separate address, so that no other trial takes the port while the node restarts.
    var address = "127.0.0.2:0"
    for number in 0... {
      guard .now < end else { return }
      let node =
        pattern.fate == .restart
        ? try await group.startWorker("pod", bind: address) : try await group.start("pod-\(number)")
      address = node.address.description
      if pattern.fate != .stay {
        Task {
          defer { node.close() }
          try await Task.sleep(for: .seconds(pattern.lifetime))
          if pattern.fate == .leave { try await node.leave() }
        }
      }
      try await Task.sleep(for: .seconds(pattern.period))
      if pattern.fate == .restart { node.close() }
    }
  }

  private static func measureResizing() async throws -> Column.Rows {
    let group = WorkerGroup(label: "resize", keyCount: 12)
    defer { group.close() }
    var workers: [Node] = []
    for number in 1...5 { workers.append(try await group.startWorker("worker-\(number)")) }
    var rows = [("12 keys, 5 workers start", try await measure(group, on: 5))]
    let sixth = try await group.startWorker("worker-6")
    rows.append(("a sixth joins", try await measure(group, on: 6)))
    try sixth.announceLeaving()
    rows.append(("it leaves", try await measure(group, on: 5)))
    try await Task.sleep(for: .seconds(8))
    workers.removeLast().close()
    let begin = ContinuousClock.now
    for await peers in workers[0].peerLists where peers.count <= workers.count { break }
    return rows + [("one crashes", try await measure(group, on: 4, detection: .now - begin))]
  }

  /// Replaces eight workers, one every 1.5 s.
  private static func replaceAll(crashes: Bool) async throws -> Column.Rows {
    let name = "16 keys, 8 \(crashes ? "crash" : "leave") in turn"
    let group = WorkerGroup(label: name, keyCount: 16)
    defer { group.close() }
    _ = try await group.start("seed")
    var workers: [Node] = []
    for number in 1...8 { workers.append(try await group.startWorker("old-\(number)")) }
    try await group.settle(on: 8)
    for (number, worker) in workers.enumerated() {
      if crashes { worker.close() } else { try worker.announceLeaving() }
      _ = try await group.startWorker("new-\(number)")
      try await Task.sleep(for: .seconds(1.5))
    }
    return [(name, try await measure(group, on: 8))]
  }

  private static func measure(_ group: WorkerGroup, on count: Int, detection: Duration? = nil)
    async throws
    -> JSON
  {
    let record = try await group.settle(on: count)
    return [
      "share_min": record.keysPerWorker.last ?? 0, "share_max": record.keysPerWorker.first ?? 0,
      "moves": record.moves, "longest_gap_ms": record.longestGap.milliseconds,
      "detection_ms": detection?.milliseconds, "held_twice": record.heldTwice,
      "unheld": group.keys.count - record.locks.count,
    ]
  }
}
