internal import EvalScenarios
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineTransport

/// Compares sequential `send` calls between two processes with messages over a plain TCP socket.
enum SendSpeed {
  private static let sizes = [("1 KiB", 1_024), ("1 MiB", 1 << 20)]
  /// The number of rounds.
  ///
  /// The two transports alternate, so that a load spike on the machine affects both.
  private static let roundCount = 5
  private static let roundTime = Duration.milliseconds(400)

  static func run(_ measurement: Measurement) throws -> Outcome {
    let node = try makeNode("sender")
    let listener = try PlainSocket.listen()
    try node.set("plain-port", "\(try listener.port)")
    let child = try ChildProgram([
      "/proc/self/exe", "messages", "--speed-peer", "\(node.address)",
    ])
    defer { child.kill() }
    guard let socket = try? listener.accept() else {
      throw CommandError("the second process didn't connect: \(child.output)")
    }
    let rows: Column.Rows = try sizes.map { name, size in
      measurement.progress.report("messages of \(name)")
      let payload = [UInt8](repeating: 1, count: size)
      var (ours, plain) = (0.0, 0.0)
      for _ in 0..<roundCount {
        plain += try rate { try socket.send(payload) } / Double(roundCount)
        ours +=
          try blocking {
            try await rate { try await node.send("speed", payload, to: "receiver") }
          } / Double(roundCount)
      }
      return (name, ["sends_per_s": ours, "tcp_per_s": plain, "ratio": ours / plain])
    }
    let columns = [
      Column("sends/s", "sends_per_s"), Column("plain TCP/s", "tcp_per_s"),
      Column("ratio", "ratio", digits: 2),
    ]
    var outcome = Outcome()
    outcome.figures = [("speed", .object(rows))]
    outcome.lines = TextTable.lines("", columns, rows)
    measurement.progress.report("concurrent calls")
    try CallSpeed.run(from: node, &outcome)
    measurement.progress.report("sharded calls")
    try ShardSpeed.run(&outcome)
    return outcome
  }

  /// Runs the second process, which receives the messages from both the node and the plain socket.
  static func receive(_ measurement: Measurement) throws -> Outcome {
    let (node, address) = (try makeNode("receiver"), measurement.options.speedSender ?? "")
    try node.receive("speed") { _ in }
    try node.answer(CallSpeed.echo) { payload, _ in payload }
    try blocking {
      try await node.join([address])
      try await node.waitForReplication()
    }
    let text = String(decoding: node.member(named: "sender")?["plain-port"] ?? [], as: UTF8.self)
    guard let port = UInt16(text) else { throw CommandError("\(address) runs no --speed") }
    let socket = try PlainSocket.connect(port: port)
    while try socket.receive() {}
    node.close()
    return Outcome()
  }

  static func makeNode(_ name: String) throws -> Node {
    var configuration = Node.Configuration()
    (configuration.name, configuration.bind, configuration.logSink) = (name, "127.0.0.1:0", nil)
    return try Node(configuration)
  }

  private static func rate(of send: () throws -> Void) rethrows -> Double {
    let begin = ContinuousClock.now
    var count = 0.0
    while .now < begin + roundTime {
      try send()
      count += 1
    }
    return count / (.now - begin).seconds
  }

  private static func rate(of send: () async throws -> Void) async rethrows -> Double {
    let begin = ContinuousClock.now
    var count = 0.0
    while .now < begin + roundTime {
      try await send()
      count += 1
    }
    return count / (.now - begin).seconds
  }

  static func blocking<Value: Sendable>(
    _ body: @escaping @Sendable () async throws -> Value
  ) throws -> Value {
    let result = Locked<Result<Value, any Error>?>(nil)
    Task {
      let finished = await Task { try await body() }.result
      result.withLockNotifying { $0 = finished }
    }
    return try result.wait { $0 }.get()
  }
}
