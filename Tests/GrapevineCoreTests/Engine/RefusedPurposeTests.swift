import GrapevineCore
import Testing

/// Tests how a node handles a refusal on streams of different purposes.
struct RefusedPurposeTests {
  private let stranger = FakePeer()

  private func nameHeld(_ id: MemberID, _ status: MemberStatus = MemberStatus()) -> [UInt8] {
    stranger.frame(
      .refusal,
      [RefusalCode.nameHeld.rawValue] + FakePeer.section(of: id, status)
    )
  }

  @Test func `a leave finishes if the peer refuses it with a name conflict`() throws {
    var engine = Engine.alone()
    engine.hear(stranger.packet(.delta, [0] + stranger.section()))
    engine.leave(now: Engine.start)
    let opened = engine.streamActions().compactMap {
      if case .open(let id, _) = $0 { id } else { nil }
    }
    let stream = try #require(opened.first)
    engine.streamOpened(stream, now: Engine.start)
    engine.hear(stream, nameHeld(MemberID(name: "node", generation: 9)))
    #expect(
      engine.pulledEvents().contains(.leaveFinished(asked: [stranger.id], acknowledged: []))
    )
  }

  @Test func `a name check finishes if the peer refuses it with a name conflict`() throws {
    var engine = Engine.alone()
    let rival = MemberID(name: "node", generation: 1)
    for round in 1...2 as ClosedRange<UInt64> {
      let claim = FakePeer.section(of: engine.localID, MemberStatus(incarnation: 7))
      engine.hear(stranger.packet(.delta, [0] + claim))
      let opened = engine.streamActions().compactMap {
        if case .open(let id, _) = $0 { id } else { nil }
      }
      let stream = try #require(opened.first)
      engine.streamOpened(stream, now: Engine.start)
      engine.hear(stream, nameHeld(rival))
      #expect(engine.localID.generation == round + 1)
    }
  }
}

extension RefusedPurposeTests {
  @Test(arguments: [true, false])
  func `a member keeps its name even if it is too busy to accept the name check`(becomesFree: Bool)
    throws
  {
    var configuration = GossipConfiguration()
    configuration.inboundStreamLimit = 1
    configuration.streamTimeout = .seconds(600)
    var pump = Pump()
    pump.carriesDatagrams = false
    let seed = pump.add("seed")
    let holder = pump.add("name", generation: 5, configuration)
    _ = pump.join(holder, to: seed)
    let held = pump.engines[holder].streamAccepted(from: FakePeer.endpoint, now: pump.now)
    let newcomer = pump.add("name", generation: 3)
    _ = pump.join(newcomer, to: seed)
    pump.run(for: .seconds(1))
    #expect(pump.engines[newcomer].localID.generation == 3)
    #expect(pump.events[newcomer] == [])
    if becomesFree { pump.engines[holder].streamClosed(held, .reset, now: pump.now) }
    pump.run(for: .seconds(4))
    let id = pump.engines[holder].localID
    let endpoint = pump.engines[holder].localEndpoint
    #expect(id.generation == 5)
    #expect(pump.events[newcomer].contains(.superseded(by: id, at: endpoint)))
    #expect(!pump.events[holder].contains { if case .superseded = $0 { true } else { false } })
  }
}
