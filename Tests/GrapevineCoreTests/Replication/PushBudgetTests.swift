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
    _ = try stage.engine.update([.set(key: "key", value: [1], timeToLive: nil)], now: stage.now)
    stage.run(for: .milliseconds(100))
    let early = stage.packets(.heartbeat).filter { $0.bytes[PacketHeader.size] == 0 }
    #expect(Set(early.map(\.member)).isSuperset(of: [0, 1, 2]))
    stage.mute(0)
    #expect(stage.silenceUntilSuspected(0) != nil)
    #expect(!stage.packets(.push).isEmpty)
  }
}
