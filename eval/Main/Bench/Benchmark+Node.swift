internal import EvalScenarios
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

// A real node and real sockets, with their threads.
extension Benchmark {
  static let ofNode = [
    Benchmark("node.set.threads-1", times: 32_768, each: (1, "changes")) { try set(threads: 1) },
    Benchmark("node.set.threads-8", times: 32_768, each: (1, "changes")) { try set(threads: 8) },
    Benchmark("node.members-1000", times: 16, each: (1_000, "members"), snapshot),
    volley(packetSize: 27), volley(packetSize: 1_400),
  ].map(\.timedOnly)

  /// A packet goes out and comes in, by a thread that does both, in batches of 64.
  private static func volley(packetSize: Int) -> Benchmark {
    Benchmark("sockets.volley-\(packetSize)", times: 16_384, each: (1, "packets")) {
      try SocketVolley(packetSize: packetSize).play
    }
  }

  /// Keys are changed that each thread has for itself; the node is alone.
  private static func set(threads threadCount: Int) throws -> Work {
    let node = try lonelyNode()
    let keys = (0..<threadCount).map { thread in (0..<8).map { "key-\(thread)-\($0)" } }
    let values = (0..<16).map { Array("value-\($0)".utf8) }
    return { count in
      try onThreads(threadCount) { thread in
        for index in 0..<(count + threadCount - 1 - thread) / threadCount {
          // Each time another value than before. What could fail is tried below.
          _ = try? node.set(keys[thread][index % 8], values[index % 16])
        }
      }
      keep(try node.set("count", "\(count)"))
    }
  }

  /// A reader looks at 1,000 members with an entry each.
  private static func snapshot() throws -> Work {
    let node = try lonelyNode()
    let packet = Sample.introduction(1..<1_000, version: 1)
    node.runtime.withEngine { engine, now in
      engine.receive(packet.span, from: Sample.endpoint(1), now: now)
    }
    guard node.memberCount == 1_000 else {
      throw CommandError("a node knows \(node.memberCount) of 1000 members")
    }
    return { count in loop(count) { _ in node.members.count } }
  }

  /// A node that has nothing to do of itself.
  private static func lonelyNode() throws -> Node {
    var configuration = Node.Configuration()
    configuration.bind = "127.0.0.1:0"
    configuration.gossip.interval = .seconds(3_600)
    return try Node(configuration)
  }

  /// Does something on threads, whose allocations count, and waits for them.
  private static func onThreads(_ count: Int, _ body: @escaping @Sendable (Int) -> Void) throws {
    guard count > 0 else { return }
    let thread = try WorkerThread { AllocationCount.credit { body(count - 1) } }
    try onThreads(count - 1, body)
    thread.join()
  }
}
