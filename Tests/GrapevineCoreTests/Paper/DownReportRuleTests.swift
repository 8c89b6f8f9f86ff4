import GrapevineCore
import Testing

/// Tests how a node handles another member's report that a member is down.
///
/// See docs/internals/membership.md#declared-down.
struct DownReportRuleTests {
  private static let down = MemberStatus(state: .down)

  @Test(arguments: [200, 700, 800])
  func `a pushed down status is adopted once the member has had time to answer`(after: Int) {
    var stage = Stage(6)
    stage.mute(0)
    stage.push(1, about: 0, MemberStatus(suspectedBy: [stage.key(2), stage.key(3)]))
    stage.run(for: .milliseconds(after))
    #expect(stage.isDown(0) == false)
    stage.push(
      1,
      about: 0,
      MemberStatus(state: .down, suspectedBy: [stage.key(2), stage.key(3)])
    )
    #expect(stage.count(of: .member(.down(stage.members[0].id))) == (after == 800 ? 1 : 0))
    #expect(stage.engine.metrics.verdictsOut == 0)
  }

  @Test func `a pushed down status without a prior suspicion is verified with the member`() {
    var stage = Stage(6)
    let down = MemberStatus(state: .down, suspectedBy: [stage.key(2), stage.key(3)])
    stage.push(1, about: 0, down)
    #expect(stage.isDown(0) == false && stage.claims(to: 0).count == 1)
    stage.push(0, about: 0, MemberStatus(incarnation: 1))
    stage.run(for: .seconds(5))
    #expect(stage.isDown(0) == false)
    stage.push(1, about: 0, MemberStatus(incarnation: 1, state: .down))
    stage.mute(0)
    stage.run(for: .milliseconds(1_126))
    #expect(stage.isDown(0) == true)
  }

  /// The arguments fall before and after the end of the grace period.
  @Test(arguments: [0, 140])
  func `a pushed down status is verified if the suspect has sent a packet since`(milliseconds: Int)
  {
    var stage = Stage(6)
    stage.mute(0)
    let suspectedBy = [stage.key(2), stage.key(3)]
    stage.push(1, about: 0, MemberStatus(suspectedBy: suspectedBy))
    stage.run(for: .milliseconds(900))
    stage.sendDelta(0, about: 1, MemberStatus())
    stage.run(for: .milliseconds(milliseconds))
    stage.forget()
    stage.push(1, about: 0, MemberStatus(state: .down, suspectedBy: suspectedBy))
    #expect(stage.isDown(0) == false && stage.claims(to: 0).count == 1)
  }

  @Test func `a down status from anti-entropy is adopted if the member doesn't answer a ping`()
    throws
  {
    var stage = Stage(6)
    stage.mute(0)
    let toldAt = stage.now
    stage.sendDelta(1, about: 0, Self.down)
    #expect(stage.isDown(0) == false)
    let ping = try #require(stage.claims(to: 0).first)
    var reader = WireReader(PacketHeader.size..<ping.bytes.count)
    let claim = try Ping.read(ping.bytes.span, &reader).section?.claim
    #expect(ping.at == toldAt && claim?.status == Self.down)
    // The grace period, and a quarter of an interval for the ping.
    stage.run(for: .milliseconds(1_124))
    #expect(stage.isDown(0) == false)
    stage.run(for: .milliseconds(2))
    #expect(stage.isDown(0) == true)
  }

  @Test func `a member reported down stays up while it sends heartbeats, even without refuting`() {
    var stage = Stage(6)
    stage.deaf = [0]
    for _ in 0..<10 {
      stage.sendDelta(1, about: 0, Self.down)
      stage.run(for: .seconds(1))
    }
    #expect(stage.isDown(0) == false)
    #expect(stage.claims(to: 0).count >= 40)
    // The node stops pinging eventually; the next report starts the pings again.
    stage.forget()
    stage.run(for: .seconds(3))
    #expect(stage.claims(to: 0).isEmpty && stage.isDown(0) == false)
    stage.mute(0)
    stage.sendDelta(1, about: 0, Self.down)
    stage.run(for: .milliseconds(1_126))
    #expect(stage.isDown(0) == true)
  }

  @Test func `a down status from anti-entropy is discarded when the member refutes it`() {
    var stage = Stage(6)
    stage.sendDelta(1, about: 0, Self.down)
    stage.run(for: .milliseconds(500))
    #expect(!stage.claims(to: 0).isEmpty)
    stage.forget()
    stage.push(0, about: 0, MemberStatus(incarnation: 1))
    stage.run(for: .seconds(10))
    #expect(stage.isDown(0) == false)
    #expect(stage.count(of: .member(.down(stage.members[0].id))) == 0)
    // A repeated report is now stale.
    stage.sendDelta(1, about: 0, Self.down)
    stage.run(for: .seconds(10))
    #expect(stage.isDown(0) == false && stage.claims(to: 0).isEmpty)
  }

  @Test func `a down status from anti-entropy is verified even if its incarnation is higher`() {
    var stage = Stage(6)
    stage.sendDelta(1, about: 0, MemberStatus(incarnation: 4, state: .down))
    #expect(stage.isDown(0) == false && stage.claims(to: 0).count == 1)
    stage.push(0, about: 0, MemberStatus(incarnation: 5))
    stage.run(for: .seconds(10))
    #expect(stage.isDown(0) == false)
  }

  @Test func `repeated down reports cause no extra pings during a verification`() {
    var stage = Stage(6)
    stage.deaf = [0]
    for _ in 0..<10 {
      stage.sendDelta(1, about: 0, Self.down)
      stage.sendDelta(2, about: 0, Self.down)
    }
    #expect(stage.claims(to: 0).count == 1)
  }

  @Test func `a left status is adopted without verification`() {
    var stage = Stage(6)
    stage.sendDelta(1, about: 0, MemberStatus(state: .left))
    #expect(stage.engine.member(named: "member-0", now: stage.now)?.hasLeft == true)
  }

  @Test func `a down status is adopted immediately if the node already suspects the member`() {
    var stage = Stage(3)
    stage.mute(0)
    stage.run(for: .seconds(4))
    #expect(stage.engine.metrics.accusationsOut == 1 && stage.isDown(0) == false)
    stage.sendDelta(1, about: 0, Self.down)
    #expect(stage.isDown(0) == true)
  }

  @Test(arguments: [1, 8])
  func `concurrent verifications of down reports are limited`(limit: Int) {
    var configuration = Stage.wide
    configuration.verificationLimit = limit
    var stage = Stage(limit + 3, configuration)
    for index in 0...limit { stage.sendDelta(limit + 1, about: index, Self.down) }
    let asked = stage.members.indices.filter { !stage.claims(to: $0).isEmpty }
    #expect(asked == Array(0..<limit))
    // Reports beyond the limit arrive again with the next exchange.
    stage.run(for: .seconds(2))
    stage.sendDelta(limit + 1, about: limit, Self.down)
    #expect(stage.claims(to: limit).count == 1)
  }
}
