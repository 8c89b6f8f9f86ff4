import TestSupport
import Glibc
import Grapevine
import GrapevineTransport
import Testing

/// Tests sockets that are shut down from outside, and system calls that fail.
@Suite(.inTurn, .serialized, .nodesStay, .timeLimit(.minutes(3)))
struct SocketOutageTests {
  @Test func `A node reopens sockets that were shut down, before it is declared down`()
    async throws
  {
    let sockets = try bindSocketPair()
    let duplicates = [dup(sockets.datagrams), dup(sockets.listener)]
    defer { for duplicate in duplicates { close(duplicate) } }
    let sink = RecordingSink()
    let a = try makeNode("a") {
      $0.sockets = BoundSockets(datagrams: sockets.datagrams, listener: sockets.listener)
      $0.logSink = sink
    }
    let b = try makeNode("b")
    let recorder = Recorder()
    b.watch(recorder)
    try await b.join([a.address.description])
    // A connection that stays open, as a liveness connection does, also occupies the port.
    let acceptedCount = a.counters.streamsIn
    let idle = try StreamConnection(connectingTo: a.address)
    defer { withExtendedLifetime(idle) {} }
    try await eventually("it is accepted") { a.counters.streamsIn > acceptedCount }
    for (index, name) in ["UDP", "TCP"].enumerated() {
      shutdown(duplicates[index], CInt(SHUT_RDWR))
      try await eventually("the socket is back") {
        sink.records("a socket").count == 2 * index + 2
      }
      let records = sink.records("a socket")
      let (failed, works) = (records[2 * index], records[2 * index + 1])
      #expect(failed.level == .error && failed.message == "a socket failed")
      #expect(failed.fields.first?.value == "\(name) \(a.address)")
      #expect(failed.fields.last?.value == "opened again")
      #expect(works.level == .info && works.message == "a socket works again")
      try b.set("to-a", name)
      try a.set("to-b", name)
      try await eventually("changes pass both ways") {
        a.text(of: "to-a", member: "b") == name && b.text(of: "to-b", member: "a") == name
      }
      #expect(try await b.reachability(of: "a", timeout: .seconds(30)).isFull)
    }
    #expect(!recorder.events.contains { if case .down = $0 { true } else { false } })
    #expect(a.metrics.sockets.acceptsFailed == 1)
  }

  @Test func `A node replaces a socket that can no longer send`() async throws {
    let sockets = try bindSocketPair()
    let duplicate = dup(sockets.datagrams)
    defer { close(duplicate) }
    let sink = RecordingSink()
    let a = try makeNode("a") {
      $0.sockets = BoundSockets(datagrams: sockets.datagrams, listener: sockets.listener)
      $0.logSink = sink
    }
    let b = try makeNode("b")
    try await b.join([a.address.description])
    shutdown(duplicate, CInt(SHUT_WR))
    try await eventually("the socket is back") {
      sink.records("a socket").map(\.message) == ["a socket failed", "a socket works again"]
    }
    #expect(try await a.reachability(of: "b", timeout: .seconds(30)).isFull)
  }

  /// An administrator may do this, or a program that cleans up the connections of a dead host.
  @Test func `A node whose sockets are destroyed stays a member`() async throws {
    let lab = try NetworkLab(hosts: 2)
    let nodes = try await lab.startAll(interval: .milliseconds(500))
    func destroy(_ sockets: String) throws -> String {
      let command = "ss --no-header --numeric --kill \(sockets) 'sport = :7000' || true"
      return try lab.run(command, on: 1)
    }
    let answer = try destroy("--tcp --listening")
    try #require(answer.contains("LISTEN"), "the kernel needs CONFIG_INET_DIAG_DESTROY")
    try await eventually("the listener fails") {
      nodes[0].first("log error a: a socket failed", after: .zero) != nil
    }
    let third = try lab.start(
      "c",
      on: 2,
      bind: "\(NetworkLab.address(of: 2)):7001",
      interval: .milliseconds(500)
    )
    try await third.ask("join \(NetworkLab.address(of: 1)):7000", answer: "joined a")
    // The first call on the socket gets the error; the test wants that to be a send.
    var count = 0
    for _ in 0..<10 where count == 0 {
      nodes[0].tell("set-late 1000")
      try await Task.sleep(for: .milliseconds(700))
      _ = try destroy("--udp --all")
      count = try await nodes[0].count("afterEnd", of: "transport")
    }
    report("\(count) datagrams met a destroyed socket")
    try await agree(nodes + [third])
    let failures = nodes[0].lines.filter { $0.text.contains("a socket failed") }
    #expect(failures.count == 1 && failures[0].text.contains("TCP"), "\(failures)")
  }

  /// The commands that break the sockets of each process.
  private static let outages = [
    ["shut-down listener"], ["shut-down datagrams"], ["refuse recvmmsg"],
    ["refuse recvmmsg recvmsg"], ["refuse accept4"],
    // These sockets can't be reopened.
    ["refuse bind listen", "shut-down listener datagrams"],
  ]

  /// Guards against busy loops, which would use a whole processor for each broken socket.
  @Test func `A broken socket costs almost no processor time`() async throws {
    let interval = Duration.milliseconds(500)
    let nodes = try await makeChildren(Self.outages.count + 1, interval: interval)
    var connections: [StreamConnection] = []
    for (node, commands) in zip(nodes, Self.outages) {
      for command in commands {
        let answer = command.hasPrefix("refuse") ? "refused" : "shut-down"
        try await node.ask(command, answer: answer)
      }
      // Leave a connection waiting to be accepted.
      let address = try #require(Endpoint(try await node.address()))
      connections.append(try StreamConnection(connectingTo: address))
    }
    let time = Duration.seconds(Environment.isFull ? 10 : 4)
    try await Task.sleep(for: .milliseconds(500))
    let before = nodes.map(\.processorTime)
    try await Task.sleep(for: time)
    var counts: [Int] = []
    for (index, node) in nodes.enumerated() {
      let used = node.processorTime - before[index]
      let what = index < Self.outages.count ? Self.outages[index] : ["nothing"]
      let records = node.lines.filter { $0.text.contains("a socket failed") }.map(\.text)
      report("\(what): \(used) of \(time); \(records)")
      // A busy loop would use all of the time.
      #expect(used < time / 20, "\(what)")
      counts.append(records.count)
    }
    #expect(counts == [1, 1, 0, 1, 1, 2, 0])
    withExtendedLifetime(connections) {}
  }
}
