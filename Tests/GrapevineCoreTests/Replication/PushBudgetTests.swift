import GrapevineCore
import Testing

/// Tests a membership push limit that is small compared to the fanout.
struct PushBudgetTests {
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
