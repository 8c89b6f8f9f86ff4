import GrapevineCore
import Testing

/// Tests a node whose timers run on time, while the packets of its members wait unread.
struct InputDelayTests {
  @Test(arguments: [false, true])
  func `unread packets bring nobody down if the node knows of them`(isReported: Bool) {
    var stage = Stage(2)
    (stage.silent, stage.deaf) = ([0, 1], [0, 1])
    for step: UInt64 in 1...200 {
      stage.run(for: .milliseconds(100))
      if isReported { stage.engine.recordInputDelay(.milliseconds(100 * step), now: stage.now) }
    }
    #expect(stage.engine.metrics.verdictsOut == (isReported ? 0 : 2))
    // Once the node has read everything, silence counts again.
    stage.run(for: .seconds(20))
    #expect(stage.engine.metrics.verdictsOut == 2)
  }

  @Test func `a long delay ends the challenges, and awaits no acks for them`() throws {
    var stage = Stage(2)
    stage.deaf = [0]
    stage.sendDelta(1, about: 0, MemberStatus(state: .down))
    #expect(stage.engine.resourceUsage.pendingRequests == 1)
    stage.engine.recordInputDelay(.seconds(1), now: stage.now)
    #expect(stage.engine.resourceUsage.pendingRequests == 0)
    try stage.engine.verifyLimits(of: Stage.wide)
  }
}
