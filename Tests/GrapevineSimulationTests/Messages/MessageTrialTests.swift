import TestSupport
import GrapevineTrials
import GrapevineCore
import GrapevineSimulation
import Testing

@Suite(.computing) struct MessageTrialTests {
  @Test(.slow, arguments: 1...Scale.pick(UInt64(2), usual: 6, full: 6))
  func `Delivery guarantees hold under faults`(seed: UInt64) throws {
    let report = try MessageTrial(seed: seed, sizeLimit: 4_000).run()
    #expect(report.deliveries > report.broadcasts && report.answers > 0)
  }

  @Test(.slow, arguments: 1...2 as ClosedRange<UInt64>)
  func `Broadcasts pass the load trial`(seed: UInt64) throws {
    #expect(try MessageLoadTrial(seed: seed).run().broadcasts > 0)
  }

  @Test(.slow) func `two slow members that form a zone delay no others`() throws {
    #expect(try MessageLoadTrial(seed: 3_170_128_503).run().longestDelay < .milliseconds(400))
  }

  @Test(.slow) func `The same seed gives the same trial report`() throws {
    let reports = try (0..<2).map { _ in try MessageTrial(seed: 7, sizeLimit: 100).run() }
    #expect(reports[0] == reports[1])
  }

  /// `got` lists a member's deliveries of three broadcasts; a negative number counts missed ones.
  @Test(arguments: [
    ([0, 1, 2], true), ([0, -1, 2], true), ([-3], true), ([0, 1, 1, 2], false), ([0, 2, 1], false),
    ([1, 2], false), ([0, 1], false), ([0, -2, 2], false), ([], false),
  ])
  func `The message check detects duplicates, reordering and unreported gaps`(
    got: [Int],
    isRight: Bool
  ) {
    let simulation = Simulation.cluster(2, seed: 1)
    let check = MessageCheck(simulation)
    for node in 0..<2 { check.didStart(node) }
    let (sender, topic) = (simulation.engine(at: 0).localID, MessageCheck.topics[0])
    check.didEmit(.member(.joined(sender)), by: 1)
    let sent = (0..<3).map { _ in
      let payload = check.payload(of: 0, topic: 0, size: 5)
      check.recordBroadcast(payload, by: 0, topic: 0)
      return MessageEvent.broadcast(ClusterMessage(sender: sender, topic: topic, payload: payload))
    }
    for event in sent { check.didEmit(.message(event), by: 0) }
    for number in got {
      let event = number < 0 ? .missed(-number, topic: topic, sender: sender) : sent[number]
      check.didEmit(.message(event), by: 1)
    }
    #expect((simulation.violation == nil && check.firstLaggingNode() == nil) == isRight)
  }
}
