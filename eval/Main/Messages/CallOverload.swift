internal import EvalScenarios
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Offers a service three times its capacity, and then half of it.
struct CallOverload: Sendable {
  private enum Kind: String, CaseIterable {
    case send, ask, sharded
  }

  /// The times of one call, in seconds since the load began.
  private struct Call {
    let start: Double
    let answeredAt: Double?
  }

  /// The requests a second that the service's database handles, one after the other.
  private static let capacity: Int = 40
  private static let overloadSeconds: Int = 30
  private static let calmSeconds: Int = 15
  /// The length of the periods among which the worst is reported.
  private static let periodSeconds: Int = 3
  private static let question: ClusterQuestion<Int, Int> = ClusterQuestion("ask")
  private static let service: ShardedQuestion<Int, Int> = ClusterQuestion("sharded").sharded(
    into: 64
  )

  private let kind: Kind
  private let timeout: Int
  private let databaseIsFreeAt: Locked<ContinuousClock.Instant> = Locked(.now)

  static func run(_ measurement: Measurement) throws -> Outcome {
    measurement.progress.report("\(overloadSeconds) s of overload, and \(calmSeconds) s after it")
    // The services mostly sleep, so they can run side by side.
    let scenes = Kind.allCases.flatMap { kind in [1, 10].map { Self(kind: kind, timeout: $0) } }
    let tasks = scenes.map { scene in Task { try await scene.run() } }
    let rows: Column.Rows = try zip(scenes, tasks).map { scene, task in
      let calls = try SendSpeed.blocking { try await task.value }
      return ("\(scene.kind), timeout \(scene.timeout) s", figures(of: calls))
    }
    let columns = [
      Column("% of capacity", "answered_percent"),
      Column("worst \(periodSeconds) s", "worst_percent"),
      Column("last failure, s after", "recovery_s", digits: 1),
      Column("last wait over 1 s", "backlog_s", digits: 1),
    ]
    var outcome = Outcome()
    outcome.figures = [("overload", .object(rows))]
    outcome.lines = TextTable.lines("", columns, rows)
    return outcome
  }

  private static func figures(of calls: [Call]) -> JSON {
    let periods = calls.compactMap(\.answeredAt).map { Int($0) / periodSeconds }
    let shares = (0..<overloadSeconds / periodSeconds).map { period in
      100 * Double(periods.count { $0 == period }) / Double(capacity * periodSeconds)
    }
    func lastStart(where isBad: (Call) -> Bool) -> Double {
      max(0, (calls.filter(isBad).map(\.start).max() ?? 0) - Double(overloadSeconds))
    }
    return [
      "answered_percent": shares.reduce(0, +) / Double(shares.count),
      "worst_percent": shares.min() ?? 0,
      "recovery_s": lastStart { $0.answeredAt == nil },
      "backlog_s": lastStart { ($0.answeredAt ?? 0) - $0.start > 1 },
    ]
  }

  private func run() async throws -> [Call] {
    let (server, client) = try (SendSpeed.makeNode("server"), SendSpeed.makeNode("client"))
    defer { for node in [server, client] { node.close() } }
    try server.receive("send") { _ in _ = try? await query() }
    try server.answer(Self.question) { _, _ in try await query() }
    Task {
      try await server.serve(Self.service, load: { _ in }, answer: { _, _, _ in try await query() })
    }
    try await client.join([server.address.description])
    _ = try await client.ask(Self.service, 0, key: "first")
    return try await offerLoad(from: client)
  }

  /// Waits for the database, which does the work even if the handler is cancelled.
  private func query() async throws -> Int {
    let end = databaseIsFreeAt.withLock { time in
      time = max(time, .now) + .seconds(1) / Self.capacity
      return time
    }
    try await Task.sleep(until: end)
    return 0
  }

  private func offerLoad(from client: Node) async throws -> [Call] {
    let starts = (0..<Self.overloadSeconds + Self.calmSeconds).flatMap { second in
      let rate = second < Self.overloadSeconds ? 3 * Self.capacity : Self.capacity / 2
      return (0..<rate).map { Double(second) + Double($0) / Double(rate) }
    }
    let begin = ContinuousClock.now
    return try await withThrowingTaskGroup(of: Call.self) { group in
      for (number, start) in starts.enumerated() {
        try await Task.sleep(until: begin + .seconds(start))
        group.addTask {
          let isAnswered = (try? await call(number, from: client)) != nil
          return Call(start: start, answeredAt: isAnswered ? (.now - begin).seconds : nil)
        }
      }
      var calls: [Call] = []
      for try await call in group { calls.append(call) }
      return calls
    }
  }

  private func call(_ number: Int, from client: Node) async throws {
    let timeout = Duration.seconds(timeout)
    switch kind {
    case .send: try await client.send("send", "", to: "server", timeout: timeout)
    case .ask: _ = try await client.ask(Self.question, 0, to: "server", timeout: timeout)
    case .sharded: _ = try await client.ask(Self.service, 0, key: "\(number)", timeout: timeout)
    }
  }
}
