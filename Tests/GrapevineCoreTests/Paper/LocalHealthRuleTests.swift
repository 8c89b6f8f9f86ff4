import GrapevineCore
import Testing

/// Tests that a node that is paused, late or isolated doesn't blame its peers.
///
/// See docs/internals/membership.md#when-a-node-doesnt-trust-itself.
struct LocalHealthRuleTests {
  @Test(arguments: [1, 10, 600])
  func `a node that was paused probes and suspects nobody when it resumes`(seconds: Int) {
    var stage = Stage(6)
    stage.pause(for: .seconds(seconds))
    #expect(stage.pauseCount == 1 && stage.engine.metrics.pauses == 1)
    stage.run(for: .seconds(10))
    #expect(stage.engine.metrics.suspicions == 0 && stage.engine.metrics.accusationsOut == 0)
    #expect(stage.pauseCount == 1)
  }

  @Test func `a pause cancels the probes in progress`() throws {
    var stage = Stage(3)
    stage.mute(0)
    while stage.engine.metrics.suspicions == 0 { stage.run(for: .milliseconds(10)) }
    stage.run(for: .milliseconds(400))
    stage.forget()
    stage.pause(for: .seconds(5))
    let wokenAt = stage.now
    stage.run(for: .seconds(8))
    let suspectedAt = try #require(stage.claims(to: 0).first).at
    // After the pause, a full period of silence and a full probe must pass.
    #expect(suspectedAt.since(wokenAt) >= 3 * Stage.interval)
  }

  @Test func `a pause does not count toward a suspicion's grace period`() {
    var stage = Stage(6)
    let status = MemberStatus(suspectedBy: [stage.key(1), stage.key(2)])
    stage.mute(0)
    stage.push(1, about: 0, status)
    stage.run(for: .milliseconds(500))
    stage.pause(for: .seconds(30))
    stage.run(for: .milliseconds(400))
    #expect(stage.isDown(0) == false)
    stage.run(for: .milliseconds(800))
    #expect(stage.isDown(0) == true)
  }

  @Test func `a node that was paused does not mistake itself for the last survivor`() {
    var configuration = GossipConfiguration()
    configuration.observerCount = 1
    var stage = Stage(6, configuration)
    let observed = stage.observed(by: 1)
    let target = stage.members.indices.first { !observed.contains($0) } ?? 0
    stage.mute(target)
    let accuser = stage.members.indices.first { $0 != target } ?? 0
    stage.push(accuser, about: target, MemberStatus(suspectedBy: [stage.key(accuser)]))
    stage.run(for: .milliseconds(990))
    #expect(stage.isDown(target) == false)
    stage.pause(for: .seconds(30))
    // No packet has arrived since the node resumed.
    stage.engine.advance(to: stage.now.advanced(by: .milliseconds(100)))
    #expect(stage.isDown(target) == false)
    stage.run(for: .seconds(3))
    #expect(stage.isDown(target) == false)
  }

  @Test func `a superseded node reports no pauses`() {
    var stage = Stage(3)
    stage.members[2] = FakePeer(id: MemberID(name: "node", generation: 9))
    stage.streaming = [2]
    stage.sendDelta(0, about: 2, MemberStatus())
    #expect(stage.engine.isSuperseded)
    stage.forget()
    stage.pause(for: .seconds(60))
    stage.send(0, .digest, [])
    #expect(stage.pauseCount == 0)
  }

  @Test func `a node whose ticks run late waits longer before it pings a silent member`() throws {
    func silence(lateTicks: Int) throws -> TimeAmount {
      var configuration = Stage.wide
      configuration.suspicionThreshold = 2
      var stage = Stage(3, configuration)
      for _ in 0..<lateTicks { stage.runLate() }
      #expect(stage.pauseCount == 0)
      stage.run(for: .milliseconds(600))
      stage.mute(0)
      let silentSince = stage.heardAt[0]
      stage.forget()
      stage.run(for: .seconds(8))
      return try #require(stage.packets(.ping, to: 0).first).at.since(silentSince)
    }
    let usual = try silence(lateTicks: 0)
    let late = try silence(lateTicks: 1)
    let later = try silence(lateTicks: 3)
    #expect(late > usual && later > late, "\(usual), \(late), \(later)")
  }

  @Test func `a node that ran late suspects nobody for two intervals`() throws {
    var stage = Stage(3)
    stage.mute(0)
    // The late tick happens before the node would suspect the member.
    stage.run(for: .milliseconds(100))
    stage.runLate()
    let lateUntil = stage.now
    #expect(stage.pauseCount == 0 && stage.engine.metrics.accusationsOut == 0)
    stage.run(for: .seconds(8))
    let suspectedAt = try #require(stage.claims(to: 0).first).at
    #expect(suspectedAt.since(lateUntil) >= 2 * Stage.interval)
  }

  @Test func `suspicions are delayed once if all members fall silent`() throws {
    var one = Stage(3)
    one.mute(0)
    let alone = one.silenceUntilSuspected(0)
    let usual = try #require(alone)
    var all = Stage(3)
    for index in 0..<3 { all.mute(index) }
    let silentSince = all.heardAt
    all.run(for: .seconds(8))
    let suspectedAt = try (0..<3).map { try #require(all.claims(to: $0).first).at }
    for (index, at) in suspectedAt.enumerated() {
      let delayed = at.since(silentSince[index])
      #expect(delayed >= usual + 3 * Stage.interval / 2, "\(index): \(delayed) after \(usual)")
      #expect(delayed <= usual + 3 * Stage.interval, "\(index): \(delayed) after \(usual)")
    }
  }

  @Test func `suspicions are not delayed if only some members fall silent`() throws {
    var one = Stage(5)
    one.mute(0)
    let alone = one.silenceUntilSuspected(0)
    let usual = try #require(alone)
    var most = Stage(5)
    for index in 0..<2 { most.mute(index) }
    let silence = most.silenceUntilSuspected(0)
    #expect(silence == usual)
  }
}
