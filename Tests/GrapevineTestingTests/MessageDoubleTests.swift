import TestSupport
import Grapevine
import GrapevineTesting
import Testing

/// Messaging on the two test doubles: the virtual cluster and the in-memory network.
@Suite(.inTurn, .timeLimit(.minutes(5))) struct MessageDoubleTests {
  @Test func `virtual nodes broadcast, send and ask`() throws {
    let cluster = try VirtualCluster(["a", "b", "c"])
    try cluster.converge()
    let (a, b, c) = try (cluster["a"], cluster["b"], cluster["c"])
    var got: [String] = []
    b.receive("t") { [unowned cluster] in try? cluster["b"].broadcast("u", $0.text + "!") }
    c.receive("u", { got.append($0.text) }, onMissed: { got.append("-\($0)") })
    c.answer("q") { "re: " + $0.text }
    let (send, ask) = try (a.send("t", "hi", to: "b"), a.ask("q", "?", to: .others))
    try cluster.run(atMost: .milliseconds(20)) { _ in
      send.isFinished && ask.isFinished && got == ["hi!"]
    }
    #expect(send.unanswered.isEmpty && ask.answers.map(\.text) == ["re: ?"])
    #expect(ask.unanswered.map(\.description) == ["b#1 does not listen to the topic"])
    try cluster.cut(["c"])
    try a.broadcast("u", "lost")
    try cluster.run(for: .seconds(40))
    cluster.healAll()
    try cluster.run(atMost: .seconds(10)) { _ in got == ["hi!", "-1"] }
    #expect(c.messageMetrics.broadcastsMissed == 1)
    #expect(throws: VirtualClusterError.self) { try a.broadcast("", "") }
  }

  @Test func `nodes in memory broadcast and ask`() async throws {
    try await withTestCluster(size: 2, configure: stopTimers) { cluster in
      let (first, second) = (cluster.nodes[0], cluster.nodes[1])
      var messages = try second.messages("t").makeAsyncIterator()
      try second.answer("q") { "\($0.payload.count)" }
      try first.broadcast("t", [1, 2, 3])
      let message = ClusterMessage(sender: first.id, topic: "t", payload: [1, 2, 3])
      #expect(await messages.next() == .message(message))
      let payload = [UInt8](repeating: 1, count: 70_000)
      let answers = try await first.ask("q", payload, to: .others, timeout: .seconds(120))
      #expect(await answers.first { _ in true }?.text == "70000")
    }
  }
}
