internal import EvalScenarios
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

// Benchmarks of a real node and real sockets, including their threads.
extension Benchmark {
  static let nodeBenchmarks = [
    Benchmark("node.set.threads-1", times: 32_768, each: (1, "changes")) { try set(threads: 1) },
    Benchmark("node.set.threads-8", times: 32_768, each: (1, "changes")) { try set(threads: 8) },
    Benchmark("node.members-1000", times: 16, each: (1_000, "members"), listMembers),
    pingPong(packetSize: 27), pingPong(packetSize: 1_400),
  ].map(\.timedOnly)

  /// Sends and receives packets on a single thread, in batches of 64.
  private static func pingPong(packetSize: Int) -> Benchmark {
    Benchmark("sockets.volley-\(packetSize)", times: 16_384, each: (1, "packets")) {
      try SocketPingPong(packetSize: packetSize).run
    }
  }

  /// Sets keys on a node without peers, with separate keys for each thread.
  private static func set(threads threadCount: Int) throws -> Work {
    let node = try makeIdleNode()
    let keys = (0..<threadCount).map { thread in (0..<8).map { "key-\(thread)-\($0)" } }
    let values = (0..<16).map { Array("value-\($0)".utf8) }
    return { count in
      try onThreads(threadCount) { thread in
        for index in 0..<(count + threadCount - 1 - thread) / threadCount {
          // Each call changes the value. Ignore errors here, because the `set` call below would
          // throw the same error.
          _ = try? node.set(keys[thread][index % 8], values[index % 16])
        }
      }
      blackHole(try node.set("count", "\(count)"))
    }
  }

  /// Lists 1,000 members with one entry each.
  private static func listMembers() throws -> Work {
    let node = try makeIdleNode()
    let packet = Sample.introduction(1..<1_000, version: 1)
    node.runtime.withEngine { engine, now in
      engine.receiveFromPeer(packet, at: Sample.endpoint(1), now: now)
    }
    guard node.memberCount == 1_000 else {
      throw CommandError("a node knows \(node.memberCount) of 1000 members")
    }
    return { count in loop(count) { _ in node.members.count } }
  }

  /// Creates a node whose gossip interval is so long that it does no background work.
  private static func makeIdleNode() throws -> Node {
    var configuration = Node.Configuration()
    configuration.bind = "127.0.0.1:0"
    configuration.gossip.interval = .seconds(3_600)
    return try Node(configuration)
  }

  /// Runs `body` on `count` threads, counts their allocations, and waits for them.
  private static func onThreads(_ count: Int, _ body: @escaping @Sendable (Int) -> Void) throws {
    guard count > 0 else { return }
    let thread = try NativeThread(name: "bench") { AllocationCount.credit { body(count - 1) } }
    try onThreads(count - 1, body)
    thread.join()
  }
}
