import GrapevineCore
import Testing

/// Tests how a node verifies a report that a member is down.
struct ChallengeTests {
  @Test(arguments: [true, false])
  func `a node adopts a report only if no relay reaches the member either`(isReached: Bool) {
    var stage = Stage(4, warmUp: .seconds(1))
    stage.mute(0)
    if isReached { stage.relays = [0: [1, 2, 3]] }
    stage.push(1, about: 0, MemberStatus(state: .down))
    stage.run(for: .milliseconds(1_200))
    #expect(stage.isDown(0) == !isReached)
  }

  @Test func `an answer at the end of the grace period has time to arrive`() {
    var stage = Stage(4, warmUp: .seconds(1))
    stage.silent = [0]
    stage.answerDelay = 2 * Stage.interval + .milliseconds(20)
    stage.push(1, about: 0, MemberStatus(state: .down))
    stage.run(for: .milliseconds(1_200))
    #expect(stage.isDown(0) == false)
  }
}
