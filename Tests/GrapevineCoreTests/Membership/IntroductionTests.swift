import GrapevineCore
import Testing

/// Tests that a node admits an unknown sender only with an introduction.
struct IntroductionTests {
  private let stranger: FakePeer = FakePeer()

  @Test(arguments: [true, false])
  func `a hello is refused unless it has an introduction`(isIntroduced: Bool) {
    var engine = Engine.alone()
    let stream = engine.streamAccepted(from: FakePeer.endpoint, now: Engine.start)
    let introduction = isIntroduced ? Introduction(flags: .vouches) : nil
    engine.hear(stream, stranger.hello(introduction: introduction))
    #expect((engine.clusterID != nil) == isIntroduced)
    #expect(engine.metrics.drops[.misdirected] == (isIntroduced ? 0 : 1))
  }

  @Test(arguments: [true, false])
  func `an ack admits its sender only if it has an introduction`(isIntroduced: Bool) throws {
    var engine = Engine.alone()
    var request: [UInt8] = []
    Inquiry.write(Inquiry.Request.version, 1, to: &request)
    let packet = stranger.packet(.request, request)
    engine.receive(packet.span, from: FakePeer.endpoint, now: Engine.start)
    let question = try #require(engine.packets().first)
    var reader = WireReader(PacketHeader.size..<question.count)
    let ping = try Ping.read(question.span, &reader)
    var body: [UInt8] = []
    ping.writeHeader(to: &body)
    if isIntroduced {
      let head = Section.begin(ping.target, in: &body)
      Introduction(flags: .vouches).write(to: &body)
      Section.end(head, in: &body)
    }
    let ack = stranger.packet(.ack, body)
    engine.receive(ack.span, from: FakePeer.endpoint, now: Engine.start)
    engine.receive(packet.span, from: FakePeer.endpoint, now: Engine.start)
    #expect(engine.metrics.requestsIn == (isIntroduced ? 1 : 0))
    #expect(engine.metrics.drops[.misdirected] == (isIntroduced ? 0 : 1))
  }
}
