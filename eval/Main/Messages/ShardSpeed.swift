internal import EvalScenarios
internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Measures a sharded `ask` among three processes, which all serve and of which one asks.
enum ShardSpeed {
  private static let shardCount: Int = 48
  private static let payloadSize: Int = 100
  private static let callerCounts: [Int] = [1, 64]
  private static let duration: Duration = .seconds(3)
  private static let keys: [String] = (0..<1_024).map { "key-\($0)" }
  /// Answers with the request, whose first byte it replaces with the number of the process.
  private static let echo: ShardedQuestion<[UInt8], [UInt8]> =
    ClusterQuestion("echo").sharded(into: shardCount)

  static func run(_ outcome: inout Outcome) throws {
    let node = try startServer(number: 0, seeds: [])
    defer { node.close() }
    let children = try (1...2).map { number in
      try ChildProgram(["/proc/self/exe", "messages", "--shard-peer", "\(number)@\(node.address)"])
    }
    defer { for child in children { child.kill() } }
    try SendSpeed.blocking { try await waitForEvenShares(asking: node) }
    let rows: Column.Rows = try callerCounts.map { count in
      let times = try SendSpeed.blocking { try await time(callerCount: count, from: node) }
      let rate = Double(times.count) / duration.seconds
      let name = "sharded, \(count) \(count == 1 ? "caller" : "callers")"
      return (name, ["asks_per_s": rate, "latency_ms": Percentiles(times)])
    }
    let columns = [
      Column("asks/s", "asks_per_s"), Column("p50 ms", "latency_ms.p50", digits: 2),
      Column("p99 ms", "latency_ms.p99", digits: 2),
    ]
    outcome.figures.append(("sharded", .object(rows)))
    outcome.lines += [""] + TextTable.lines("", columns, rows)
  }

  /// Runs one of the other two processes until it is killed.
  static func serve(_ argument: String) throws -> Never {
    let words = argument.split(separator: "@").map(String.init)
    guard words.count == 2, let number = UInt8(words[0]) else {
      throw CommandError("--shard-peer needs NUMBER@ADDRESS, not “\(argument)”")
    }
    _ = try startServer(number: number, seeds: [words[1]])
    while true { pause() }
  }

  private static func startServer(number: UInt8, seeds: [String]) throws -> Node {
    var configuration = Node.Configuration(bind: "127.0.0.1:0", seedAddresses: seeds)
    configuration.logSink = nil
    let node = try Node(configuration)
    Task {
      try await node.serve(echo, load: { _ in number }, answer: { [$0] + $2.dropFirst() })
    }
    return node
  }

  private static func waitForEvenShares(asking node: Node) async throws {
    let end = ContinuousClock.now + .seconds(30)
    while .now < end {
      var shards: [UInt8?: Set<String>] = [:]
      for key in keys {
        let number = try await node.ask(echo, [0], key: key).first
        shards[number, default: []].insert(echo.shard(of: key))
      }
      if shards.allSatisfy({ $0.value.count == shardCount / 3 }) { return }
    }
    throw CommandError("the three processes didn't divide their shards within 30 s")
  }

  /// Returns the milliseconds of each call.
  private static func time(callerCount: Int, from node: Node) async throws -> [Double] {
    let (payload, end) = ([UInt8](repeating: 1, count: payloadSize), MachineClock.now + duration)
    return try await withThrowingTaskGroup(of: [Double].self) { group in
      for caller in 0..<callerCount {
        group.addTask {
          var times: [Double] = []
          while case let begin = MachineClock.now, begin < end {
            let key = keys[(caller * keys.count / callerCount + times.count) % keys.count]
            _ = try await node.ask(echo, payload, key: key)
            times.append(MachineClock.now.duration(since: begin).milliseconds)
          }
          return times
        }
      }
      var times: [Double] = []
      for try await more in group { times += more }
      return times
    }
  }
}
