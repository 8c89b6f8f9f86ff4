import TestSupport
import GrapevineCore
import Testing

/// Tests the limits on requests that a node relays for others, and on its own unanswered requests.
struct InquiryLimitTests {
  private static var narrow: GossipConfiguration {
    var configuration = GossipConfiguration()
    configuration.relayLimit = 16
    return configuration
  }

  private static func isRelayed(_ packet: Stage.Packet) -> Bool {
    packet.kind == .request && packet.bytes[20] == Inquiry.relayTopic
  }

  @Test func `pending relayed requests are limited`() {
    var stage = Stage(3, Self.narrow)
    var body: [UInt8] = []
    let route = Inquiry.Route(target: stage.key(1), hops: 1)
    Inquiry.write(.relayed(.version, route), 7, to: &body)
    for _ in 0..<17 { stage.send(0, .request, body) }
    #expect(stage.packets(.request, to: 1).count == 16)
    #expect(stage.engine.metrics.drops[.limit] == 1)
    // Requests that time out free their slots.
    stage.run(for: .seconds(3))
    stage.send(0, .request, body)
    #expect(stage.packets(.request, to: 1).count == 17)
  }

  @Test func `a relay forwards a reply once, with the target as its sender`() throws {
    var stage = Stage(3)
    var body: [UInt8] = []
    let route = Inquiry.Route(target: stage.key(1), hops: 1)
    Inquiry.write(.relayed(.version, route), 7, to: &body)
    stage.send(0, .request, body)
    let request = try #require(stage.packets(.request, to: 1).first?.bytes)
    #expect(PacketHeader.sender(of: request.span) == stage.key(0))
    var reader = WireReader(PacketHeader.size..<request.count)
    let asked = try Inquiry.readRequest(request.span, &reader)
    #expect(asked.request == .version)
    var reply: [UInt8] = []
    Inquiry.write(.version(300), asked.sequence, to: &reply)
    for _ in 0..<3 { stage.send(1, .reply, reply) }
    let replies = stage.packets(.reply, to: 0).map(\.bytes)
    #expect(replies.count == 1)
    let answer = try #require(replies.first)
    #expect(PacketHeader.sender(of: answer.span) == stage.key(1))
    reader = WireReader(PacketHeader.size..<answer.count)
    #expect(try Inquiry.readReply(answer.span, &reader) == (7, .version(300)))
  }

  @Test func `a request is not relayed from or to a non-member, or back to its sender`() {
    var stage = Stage(2)
    for (asker, target) in [(0, stage.key(0)), (0, MemberKey(FakePeer().id))] {
      var body: [UInt8] = []
      Inquiry.write(.relayed(.version, Inquiry.Route(target: target, hops: 2)), 7, to: &body)
      stage.send(asker, .request, body)
    }
    var body: [UInt8] = []
    let route = Inquiry.Route(target: stage.key(1), hops: 2)
    Inquiry.write(.relayed(.version, route), 7, to: &body)
    stage.engine.hear(FakePeer().packet(.request, body), now: stage.now)
    #expect(stage.engine.metrics.drops[.misdirected] == 3)
    #expect(stage.packets(.request).isEmpty && stage.engine.metrics.requestsOut == 0)
  }

  @Test(.slow) func `a node sends a limited number of relayed requests if no member answers`() {
    var stage = Stage(100, Self.narrow, warmUp: .seconds(1))
    _ = stage.engine.beginReplicationWait(upTo: 1, deadline: .never, now: stage.now)
    stage.run(for: .milliseconds(500))
    let direct = stage.packets(.request).count { !Self.isRelayed($0) }
    let relayed = stage.packets(.request).count(where: Self.isRelayed)
    #expect(direct == 400 && (16...24).contains(relayed), "\(direct), \(relayed)")
  }

  @Test func `a stream is aborted when it exceeds its limit of requests`() {
    let stranger = FakePeer()
    var engine = Engine.alone()
    let stream = engine.streamAccepted(from: FakePeer.endpoint, now: Engine.start)
    engine.hear(stream, stranger.hello(.inquiry))
    var body: [UInt8] = []
    Inquiry.write(.version, 7, to: &body)
    let question = stranger.frame(.inquiry, body)
    for _ in 0..<256 { engine.hear(stream, question) }
    let actions = engine.streamActions()
    let answers = actions.count { if case .send = $0 { true } else { false } }
    #expect(answers == 1 + 256 && !actions.contains(.abort(stream)))
    engine.hear(stream, question)
    #expect(engine.streamActions() == [.abort(stream)])
  }
}
