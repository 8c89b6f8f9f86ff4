import GrapevineCore
import Testing

/// Tests a membership push limit that is small compared to the fanout.
struct PushBudgetTests {
  @Test func `a node that rations its pushes still answers the heartbeat of an unknown node`() {
    var stage = Stage(3)
    var (claim, heartbeat): ([UInt8], [UInt8]) = ([Delta.Flags.final.rawValue], [])
    claim += FakePeer.section(of: stage.engine.localID, MemberStatus(incarnation: 0, state: .down))
    Heartbeat(fingerprint: 1, memberCount: 4, isScheduled: false).write(to: &heartbeat)
    // The refutation uses most of the budget.
    stage.send(0, .delta, claim)
    stage.send(0, .heartbeat, heartbeat)
    #expect(stage.packets(.digest).isEmpty)
    stage.hear(FakePeer().packet(.heartbeat, heartbeat))
    #expect(stage.packets(.digest).count == 1)
  }

  @Test(arguments: [2, 8, 16])
  func `an idle node is not rate-limited, whatever its fanout`(fanout: Int) throws {
    var configuration = Stage.wide
    configuration.pushFanout = fanout
    configuration.membershipPushLimit = 16
    var stage = Stage(3, configuration)
    stage.sendDelta(1, about: 2, MemberStatus(incarnation: 1))
    stage.run(for: .milliseconds(100))
    let early = stage.packets(.heartbeat).filter { $0.bytes[PacketHeader.size] == 0 }
    #expect(Set(early.map(\.member)).isSuperset(of: [0, 1, 2]))
    stage.mute(0)
    #expect(stage.silenceUntilSuspected(0) != nil)
    #expect(!stage.packets(.push).isEmpty)
  }
}
