import Grapevine
import GrapevineTransport
import TestSupport
import Testing

/// Tests that the broadcast that waits loses nothing at a slow receiver.
@Suite(.alone, .serialized, .nodesStay, .timeLimit(.minutes(3))) struct SlowReceiverTests {
  private func flood(_ count: Int, on topic: String = "t", from node: Node) async throws {
    for number in 0..<count { try await node.broadcast(topic, "\(number)", timeout: endless) }
  }

  @Test(arguments: [true, false])
  func `A slow receiver gets all broadcasts of several senders`(isOwn: Bool) async throws {
    let (a, b, c) = try await makeCalmCluster()
    let counts = Locked((handled: 0, missed: 0))
    try (isOwn ? a : c).receive("t") { _ in
      let count = counts.withLock { exchange(&$0.handled, with: $0.handled + 1) }
      if count % 1_000 == 0 { try? await Task.sleep(for: .milliseconds(count == 0 ? 3_000 : 50)) }
    } onMissed: { count in
      counts.withLock { $0.missed += count }
    }
    async let second: Void = flood(15_000, from: b)
    try await flood(15_000, from: a)
    try await second
    try await eventually("all have arrived") {
      counts.withLock { $0.handled + $0.missed } == 30_000
    }
    #expect(counts.withLock { $0.missed } == 0)
  }

  @Test func `A stuck receiver is left behind, and learns what it missed`() async throws {
    let (a, b, _) = try await makeCalmCluster()
    let messages = try b.messages("t")
    try await flood(12_000, from: a)
    try await eventually("all have arrived") { b.messageMetrics.broadcastsIn == 12_000 }
    #expect(await messages.texts(10_001).suffix(2) == ["9999", "-2000"])
  }

  @Test(arguments: ["t", "back"])
  func `Handlers that broadcast to each other don't block each other`(reply: String) async throws {
    let (a, b, _) = try await makeCalmCluster()
    let count = Locked(0)
    let start = Latch()
    for (node, topic, next) in [(a, "t", reply), (b, reply, "t")] {
      try node.receive(topic) { [weak node] message in
        await start.pass()
        guard !message.text.isEmpty else { return }
        try? await node?.broadcast(next, "", timeout: endless)
        count.withLock { $0 += 1 }
      }
    }
    for topic in Set(["t", reply]) { for _ in 0..<4_500 { try a.broadcast(topic, "x") } }
    try await eventually("all have arrived") { b.messageMetrics.broadcastsIn >= 4_500 }
    start.open()
    try await eventually("all are handled") { count.withLock { $0 } == 9_000 }
  }
}
