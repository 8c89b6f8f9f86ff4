import TestSupport
import GrapevineCore
import Testing

/// Tests the catch-up between two nodes when one knows far more members than the other.
@Suite(.computing) struct CatchUpTests {
  private let stranger = FakePeer()
  private let crowd = GossipConfiguration().catchUpThreshold
  private var engine = Engine.alone()
  private var now = Engine.start
  private var opened: [Endpoint] = []

  private mutating func learn(_ count: Int) {
    let names = (0..<count).map { "member-\(engine.memberCount + $0)" }
    let sections = names.flatMap { FakePeer.section(of: MemberID(name: $0, generation: 1)) }
    engine.hear(stranger.packet(.delta, [0] + sections), from: FakePeer.endpoint, now: now)
    _ = engine.packets()
  }

  /// Returns the node's response to a heartbeat with the given member count; all streams are
  /// refused.
  private mutating func answer(
    to count: Int,
    from name: String = "stranger",
    at source: Endpoint = FakePeer.endpoint
  ) -> (packets: [PacketKind?], streamCount: Int) {
    let peer = FakePeer(id: MemberID(name: name, generation: 1))
    var body: [UInt8] = []
    Heartbeat(fingerprint: 1, memberCount: count, isScheduled: true).write(to: &body)
    engine.hear(peer.packet(.heartbeat, body), from: source, now: now)
    var streamCount = 0
    while let action = engine.nextStreamAction() {
      guard case .open(let id, let target) = action else { continue }
      opened.append(target)
      streamCount += 1
      engine.streamClosed(id, .refused, now: now)
    }
    return (engine.packets().map { PacketKind(rawValue: $0[3]) }, streamCount)
  }

  @Test mutating func `missing members are fetched by packets, or by stream above a threshold`() {
    #expect(answer(to: 1 + crowd) == ([.digest], 0))
    #expect(answer(to: 2 + crowd) == ([], 1))
  }

  @Test mutating func `a peer that is far behind gets a heartbeat instead of a digest`() {
    learn(crowd + 1)
    #expect(answer(to: 2) == ([.digest], 0))
    #expect(answer(to: 1) == ([.heartbeat], 0))
  }

  @Test mutating func `a peer that stays far behind eventually gets a digest and a stream`() {
    learn(crowd + 1)
    for _ in 0..<Exchange.stuckThreshold { #expect(answer(to: 1) == ([.heartbeat], 0)) }
    #expect(answer(to: 1) == ([.heartbeat], 0))
    now = now + .seconds(1)
    #expect(answer(to: 1) == ([.digest], 1))
  }

  @Test mutating func `the delay before the next catch-up stream grows with the member count`() {
    #expect(answer(to: 10_000) == ([], 1))
    learn(1_999)
    now = now + .milliseconds(299)
    #expect(answer(to: 10_000) == ([], 0))
    now = now + .milliseconds(1)
    #expect(answer(to: 10_000) == ([], 1))
  }

  @Test mutating func `the next catch-up stream goes to the peer that announced the most members`()
  {
    _ = answer(to: 10_000)
    learn(1_999)
    let best = Endpoint(ipv4: 0x0C00_0009, port: 9_000)
    _ = answer(to: 9_000, from: "best", at: best)
    now = now + .milliseconds(300)
    #expect(answer(to: 8_000) == ([], 1) && opened.last == best)
  }

  @Test mutating func `after the cluster has shrunk, many new members are fetched by stream again`()
  {
    learn(200)
    #expect(answer(to: 1_000) == ([], 1))
    while engine.memberCount > 1, now < Engine.start + .seconds(600) {
      now = engine.nextDeadline
      engine.advance(to: now)
      while let action = engine.nextStreamAction() {
        if case .open(let id, _) = action { engine.streamClosed(id, .refused, now: now) }
      }
      _ = engine.packets()
    }
    #expect(answer(to: 1_000) == ([], 1))
  }

  @Test mutating func `a node falls back to packets if the stream fails, whatever a peer claims`() {
    #expect(answer(to: Int(UInt32.max)) == ([], 1))
    now = now + .milliseconds(249)
    #expect(answer(to: 1_000) == ([], 0))
    now = now + .milliseconds(1)
    #expect(answer(to: Int(UInt32.max)) == ([.digest], 0))
    #expect(answer(to: 1_000) == ([.digest], 0))
  }

  @Test(.slow) func `a small and a large cluster merge by packets if all streams fail`() {
    var pump = Pump()
    for index in 0..<crowd + 6 { _ = pump.add("node-\(index)") }
    _ = pump.join(1, to: 0)
    for index in 3..<pump.engines.count { _ = pump.join(index, to: 2) }
    pump.run(for: .seconds(1))
    pump.isStreamLost = { _, _ in true }
    pump.engines[0].addSeeds([pump.engines[2].localEndpoint], now: pump.now)
    pump.run(for: .seconds(5))
    #expect(pump.engines.allSatisfy { $0.liveMemberCount == crowd + 6 })
  }

  @Test mutating func `a node opens no catch-up stream for members beyond its member limit`() {
    var configuration = GossipConfiguration()
    configuration.memberLimit = 10
    engine = Engine.alone("node", configuration)
    #expect(answer(to: 10_000) == ([.digest], 0))
  }
}
