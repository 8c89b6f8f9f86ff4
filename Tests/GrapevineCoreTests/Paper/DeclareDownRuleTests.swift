import TestSupport
import GrapevineCore
import Testing

/// Tests the rules for suspecting a member and declaring it down.
///
/// See docs/internals/membership.md#suspicion.
struct DeclareDownRuleTests {
  /// Creates a cluster with a silent target that the node doesn't observe, so that only other
  /// members suspect it.
  private static func stageOfUnobserved(
    _ threshold: Int = 8,
    warmUp: Duration = .seconds(8)
  ) -> (stage: Stage, target: Int, others: [Int]) {
    var configuration = GossipConfiguration()
    configuration.observerCount = 1
    configuration.suspicionThreshold = threshold
    var stage = Stage(10, configuration, warmUp: warmUp)
    let observed = stage.observed(by: 1)
    let free = stage.members.indices.filter { !observed.contains($0) }
    let target = free[0]
    stage.mute(target)
    stage.forget()
    return (stage, target, stage.members.indices.filter { $0 != target })
  }

  private static func suspected(by stage: Stage, _ suspectedBy: [Int], _ incarnation: UInt64 = 0)
    -> MemberStatus
  {
    MemberStatus(incarnation: incarnation, suspectedBy: suspectedBy.map { stage.key($0) })
  }

  @Test func `an observer pushes its suspicion to all, and pings the suspect with back-off`() throws
  {
    var configuration = Stage.wide
    configuration.singleSuspicionGrace = 1_000
    var stage = Stage(4, configuration)
    stage.mute(0)
    stage.run(for: .seconds(12))
    let claims = stage.claims(to: 0)
    let first = try #require(claims.first)
    let pushes = stage.packets(.push).filter { $0.at >= first.at }
    #expect(Set(pushes.compactMap(\.member)).isSuperset(of: [1, 2, 3]))
    let eighths = claims.map { $0.at.since(first.at) / (Stage.interval / 4) }
    #expect(eighths.prefix(8) == [0, 2, 3, 4, 5, 6, 7, 14] && claims.count == 10, "\(eighths)")
    var reader = WireReader(PacketHeader.size..<first.bytes.count)
    let section = try Ping.read(first.bytes.span, &reader).section
    #expect(section?.claim?.status.suspectedBy == [MemberKey(stage.engine.localID)])
  }

  @Test(arguments: [MemberState.alive, .down])
  func `a node that is suspected or declared down refutes in its ack and by push`(
    verdict: MemberState
  ) throws {
    var stage = Stage(4)
    let own = stage.engine.localID
    let status = MemberStatus(incarnation: 3, state: verdict, suspectedBy: [stage.key(1)])
    var body: [UInt8] = []
    Ping(sequence: 5, target: MemberKey(own)).writeHeader(to: &body)
    let head = Section.begin(MemberKey(own), in: &body)
    let endpoint = stage.engine.localEndpoint
    Section.write(Section.StatusClaim(status: status, age: 0, endpoint: endpoint), to: &body)
    Section.end(head, in: &body)
    stage.send(1, .ping, body)
    #expect(stage.engine.metrics.refutations == 1)
    let ack = try #require(stage.packets(.ack, to: 1).first)
    var reader = WireReader(PacketHeader.size..<ack.bytes.count)
    let answer = try Ping.read(ack.bytes.span, &reader)
    #expect(answer.sequence == 5 && answer.target == MemberKey(own))
    #expect(answer.section?.claim?.status == MemberStatus(incarnation: 4))
    stage.run(for: .milliseconds(200))
    #expect(Set(stage.packets(.push).compactMap(\.member)) == [0, 1, 2, 3])
  }

  @Test func `a member suspected by two observers is down after the grace period, not before`()
    throws
  {
    var (stage, target, others) = Self.stageOfUnobserved()
    stage.push(others[0], about: target, Self.suspected(by: stage, [others[0]]))
    stage.run(for: .seconds(2))
    stage.push(others[1], about: target, Self.suspected(by: stage, Array(others[..<2])))
    let secondAt = stage.now
    stage.run(for: .milliseconds(999))
    #expect(stage.isDown(target) == false)
    stage.run(for: .milliseconds(251))
    #expect(stage.isDown(target) == true)
    let at = try #require(stage.time(of: .down(stage.members[target].id)))
    #expect(at.since(secondAt) >= 2 * Stage.interval)
    #expect(stage.engine.metrics.verdictsOut == 1)
    // Only the suspecting observers push the down status.
    #expect(stage.packets(.push).filter { $0.at >= at }.isEmpty)
  }

  @Test func `a member suspected by one observer is down after twenty intervals, not before`()
    throws
  {
    var (stage, target, others) = Self.stageOfUnobserved()
    let firstAt = stage.now
    stage.push(others[0], about: target, Self.suspected(by: stage, [others[0]]))
    stage.run(for: .milliseconds(9_999))
    #expect(stage.isDown(target) == false)
    stage.run(for: .milliseconds(600))
    let at = try #require(stage.time(of: .down(stage.members[target].id)))
    #expect(at.since(firstAt) >= 20 * Stage.interval)
  }

  @Test func `a node pings a suspected member six times before it declares it down`() throws {
    var (stage, target, others) = Self.stageOfUnobserved()
    let suspectedAt = stage.now
    stage.push(others[0], about: target, Self.suspected(by: stage, Array(others[..<2])))
    stage.run(for: .seconds(5))
    #expect(stage.isDown(target) == true)
    let eighths = stage.claims(to: target).map { $0.at.since(suspectedAt) / (Stage.interval / 4) }
    #expect(eighths == [2, 3, 4, 5, 6, 7])
  }

  @Test func `a suspicion that arrives repeatedly by anti-entropy causes no extra pings`() {
    var (stage, target, others) = Self.stageOfUnobserved()
    for count in [1, 1, 2, 3] {
      stage.sendDelta(others[0], about: target, Self.suspected(by: stage, Array(others[..<count])))
    }
    stage.run(for: .milliseconds(350))
    #expect(stage.claims(to: target).count == 1)
  }

  @Test func `a second suspecting observer causes six more pings to the suspect`() {
    var (stage, target, others) = Self.stageOfUnobserved()
    stage.push(others[0], about: target, Self.suspected(by: stage, [others[0]]))
    stage.run(for: .seconds(4))
    stage.forget()
    stage.push(others[1], about: target, Self.suspected(by: stage, Array(others[..<2])))
    stage.run(for: .seconds(2))
    #expect(stage.claims(to: target).count == 6 && stage.isDown(target) == true)
  }

  @Test func `a node that ran late pings a suspect before it declares it down`() {
    var unnoticedCount = 0
    for phase in stride(from: 0, to: 500, by: 100) {
      var stage = Stage(3, warmUp: .milliseconds(2_000 + phase))
      stage.mute(0)
      stage.push(1, about: 0, Self.suspected(by: stage, [1, 2]))
      stage.run(for: .milliseconds(240))
      stage.pause(for: .milliseconds(800))
      // A pause that the node detects extends the grace period.
      if stage.pauseCount == 0 { unnoticedCount += 1 }
      #expect(stage.isDown(0) == false && stage.claims(to: 0).count == 1)
      stage.run(for: .seconds(1))
      #expect(stage.isDown(0) == true)
    }
    #expect(unnoticedCount > 0)
  }

  @Test func `a suspect that answers pings is not declared down, even without a refutation`() {
    var (stage, target, others) = Self.stageOfUnobserved()
    stage.deaf = []
    stage.push(others[0], about: target, Self.suspected(by: stage, Array(others[..<2])))
    stage.run(for: .seconds(15))
    #expect(stage.time(of: .down(stage.members[target].id)) == nil)
  }

  @Test func `a suspect is not pinged if its refutation arrives in time`() {
    var (stage, target, others) = Self.stageOfUnobserved()
    stage.push(others[0], about: target, Self.suspected(by: stage, Array(others[..<2])))
    stage.run(for: .milliseconds(240))
    stage.push(others[2], about: target, MemberStatus(incarnation: 1))
    stage.run(for: .seconds(2))
    #expect(stage.claims(to: target).isEmpty)
  }

  @Test(.slow, arguments: [1, 2], [false, true])
  func `a node that has left neither pings suspects nor declares them down`(
    accuserCount: Int,
    hasLeft: Bool
  ) {
    var (stage, target, others) = Self.stageOfUnobserved()
    let status = Self.suspected(by: stage, Array(others.prefix(accuserCount)))
    stage.push(others[0], about: target, status)
    if hasLeft { stage.engine.leave(now: stage.now) }
    stage.run(for: .seconds(12))
    #expect(stage.isDown(target) == !hasLeft)
    #expect(stage.claims(to: target).isEmpty == hasLeft)
  }

  @Test func `in a cluster of two, the survivor declares its peer down on its own`() throws {
    var stage = Stage(1)
    let silentSince = stage.now
    stage.mute(0)
    stage.run(for: .seconds(8))
    let at = try #require(stage.time(of: .down(stage.members[0].id)))
    #expect(at.since(silentSince) <= 10 * Stage.interval)
  }

  @Test func `the last survivor of a mass failure declares all other members down`() {
    var stage = Stage(3)
    stage.silent = [0, 1, 2]
    stage.deaf = [0, 1, 2]
    // This is well before the grace period for a single suspicion ends.
    stage.run(for: .seconds(7))
    for index in 0..<3 { #expect(stage.isDown(index) == true) }
  }

  @Test func `a node doesn't wait for a second suspicion from members that are silent too`() {
    // The node's own threshold is so high that it suspects nobody during the test.
    var (stage, target, others) = Self.stageOfUnobserved(64, warmUp: .seconds(3))
    for index in others { stage.mute(index) }
    stage.run(for: .seconds(2))
    let status = Self.suspected(by: stage, [others[0]])
    let section = Stage.section(of: stage.members[target].id, target, status)
    var body: [UInt8] = []
    PushHeader(hops: 1, arc: Arc(lower: stage.key(target), upper: stage.key(target)))
      .write(to: &body)
    stage.hear(FakePeer().packet(.push, body + section))
    stage.run(for: .milliseconds(999))
    #expect(stage.isDown(target) == false)
    stage.run(for: .milliseconds(251))
    #expect(stage.isDown(target) == true)
  }

  @Test func `a node waits for a second suspicion while other members are responsive`() {
    var stage = Stage(3)
    stage.mute(0)
    stage.run(for: .seconds(8))
    #expect(stage.engine.metrics.accusationsOut == 1 && stage.isDown(0) == false)
  }

  @Test func `a refutation ends a suspicion`() {
    var (stage, target, others) = Self.stageOfUnobserved()
    stage.push(others[0], about: target, Self.suspected(by: stage, Array(others[..<2])))
    stage.run(for: .milliseconds(900))
    stage.push(others[2], about: target, MemberStatus(incarnation: 1))
    stage.run(for: .seconds(15))
    #expect(stage.isDown(target) == false)
    #expect(stage.time(of: .down(stage.members[target].id)) == nil)
  }

  @Test func `a refutation brings a down member back up`() throws {
    var (stage, target, others) = Self.stageOfUnobserved()
    stage.push(others[0], about: target, Self.suspected(by: stage, Array(others[..<2])))
    stage.run(for: .seconds(3))
    #expect(stage.isDown(target) == true)
    stage.push(others[2], about: target, MemberStatus(incarnation: 1))
    #expect(stage.isDown(target) == false)
    let id = stage.members[target].id
    #expect(stage.count(of: .member(.down(id))) == 1 && stage.count(of: .member(.up(id))) == 1)
  }

  @Test func `a suspicion of an older incarnation is ignored`() {
    var (stage, target, others) = Self.stageOfUnobserved()
    stage.push(others[0], about: target, MemberStatus(incarnation: 2))
    stage.push(others[0], about: target, Self.suspected(by: stage, Array(others[..<2]), 1))
    stage.run(for: .seconds(15))
    #expect(stage.isDown(target) == false)
  }

  @Test func `a suspect that still sends heartbeats is notified, not declared down`() {
    var (stage, target, others) = Self.stageOfUnobserved()
    stage.silent = []
    stage.push(others[0], about: target, Self.suspected(by: stage, Array(others[..<2])))
    stage.forget()
    stage.run(for: .seconds(15))
    #expect(stage.isDown(target) == false)
    #expect(stage.claims(to: target).count >= 5)
  }

  @Test func `a suspect that sends heartbeats and then falls silent is declared down`() throws {
    var (stage, target, others) = Self.stageOfUnobserved()
    stage.silent = []
    stage.push(others[0], about: target, Self.suspected(by: stage, Array(others[..<2])))
    stage.run(for: .seconds(5))
    #expect(stage.isDown(target) == false)
    stage.mute(target)
    let silentSince = stage.now
    stage.run(for: .seconds(3))
    let at = try #require(stage.time(of: .down(stage.members[target].id)))
    // The grace period counts from the member's last packet.
    #expect(at.since(silentSince) >= Stage.interval && at.since(silentSince) <= 4 * Stage.interval)
  }

  @Test(.slow) func `each refutation doubles the observer's threshold, up to eight times`()
    throws
  {
    var configuration = Stage.wide
    configuration.suspicionThreshold = 2
    configuration.arrivalWindow = 4
    var stage = Stage(3, configuration)
    var silences: [TimeAmount] = []
    for incarnation in 1...5 as ClosedRange<UInt64> {
      stage.mute(0)
      let silence = stage.silenceUntilSuspected(0)
      silences.append(try #require(silence))
      stage.push(0, about: 0, MemberStatus(incarnation: incarnation))
      stage.unmute(0)
      stage.run(for: .seconds(4))
    }
    let deviations = [2, 4, 8, 16, 16].map { PhiAccrual.deviations(phi: $0) }
    for (index, silence) in silences.enumerated() {
      let added = Int(deviations[index] - deviations[0]) * Stage.interval / 2_000
      let expected = silences[0] + added
      #expect(max(silence, expected) - min(silence, expected) < .milliseconds(10), "\(silences)")
    }
    // After `flapPenaltySpan`, the threshold is back to normal.
    stage.run(for: .seconds(61))
    stage.mute(0)
    let last = stage.silenceUntilSuspected(0)
    let silence = try #require(last)
    #expect(max(silence, silences[0]) - min(silence, silences[0]) < .milliseconds(10))
  }
}
