import GrapevineCore
import Testing

/// Tests how a node handles member statuses that it receives from peers.
struct MemberStatusInputTests {
  private let stranger = FakePeer()
  private let member = MemberID(name: "member", generation: 1)

  private func sendStatus(
    _ engine: inout Engine,
    _ status: MemberStatus,
    age: UInt64,
    at now: Instant
  ) {
    let section = FakePeer.section(of: member, status, age: age)
    engine.hear(stranger.packet(.delta, [0] + section), now: now)
  }

  private func expiry(_ engine: Engine, at now: Instant) -> Duration? {
    engine.member(named: "member", now: now)?.expiry
  }

  @Test func `a newer status resets a member's expiry, and an equal one can only shorten it`() {
    var engine = Engine.alone()
    let now = Engine.start
    sendStatus(&engine, MemberStatus(incarnation: 1, state: .down), age: 50_000, at: now)
    #expect(expiry(engine, at: now) == .seconds(10))
    sendStatus(&engine, MemberStatus(incarnation: 3, state: .down), age: 1_000, at: now)
    #expect(expiry(engine, at: now) == .seconds(59))
    sendStatus(&engine, MemberStatus(incarnation: 1, state: .down), age: 55_000, at: now)
    #expect(expiry(engine, at: now) == .seconds(59))
    sendStatus(&engine, MemberStatus(incarnation: 3, state: .down), age: 2_000, at: now)
    #expect(expiry(engine, at: now) == .seconds(58))
    sendStatus(&engine, MemberStatus(incarnation: 3, state: .down), age: 0, at: now)
    #expect(expiry(engine, at: now) == .seconds(58))
    sendStatus(&engine, MemberStatus(incarnation: 3, state: .left), age: 0, at: now)
    #expect(expiry(engine, at: now) == .seconds(60))
  }

  @Test func `a member that left longer ago than the expiry is not added`() {
    var engine = Engine.alone()
    let now = Engine.start
    sendStatus(&engine, MemberStatus(state: .left), age: 60_000, at: now)
    #expect(engine.memberCount == 1 && engine.metrics.drops[.stale] == 1)
    sendStatus(&engine, MemberStatus(state: .left), age: .max, at: now)
    #expect(engine.memberCount == 1 && engine.metrics.drops[.stale] == 2)
    sendStatus(&engine, MemberStatus(state: .left), age: 59_999, at: now)
    #expect(engine.memberCount == 2)
    engine.run(until: now + .seconds(1))
    #expect(engine.memberCount == 1)
    #expect(
      engine.pulledEvents() == [
        .member(.joined(member)), .member(.left(member)), .member(.expired(member)),
      ]
    )
    sendStatus(&engine, MemberStatus(state: .left), age: 0, at: now + .seconds(1))
    #expect(engine.memberCount == 1 && engine.metrics.drops[.stale] == 3)
    sendStatus(&engine, MemberStatus(incarnation: 1), age: 0, at: now + .seconds(1))
    #expect(engine.pulledEvents() == [.member(.joined(member))])
    engine.checkInvariants()
  }

  @Test func `a node refutes a claim that it is down`() {
    var engine = Engine.alone()
    let own = engine.localID
    let now = Engine.start
    for (claimed, refutations) in [
      (MemberStatus(incarnation: 4, state: .down), 1),
      (MemberStatus(incarnation: 4, state: .down), 1), (MemberStatus(incarnation: 7), 2),
    ] {
      var bytes: [UInt8] = [0]
      let head = Section.begin(MemberKey(own), in: &bytes)
      Section.write(
        Section.StatusClaim(status: claimed, age: 0, endpoint: engine.localEndpoint),
        to: &bytes
      )
      Section.end(head, in: &bytes)
      engine.hear(stranger.packet(.delta, bytes), now: now)
      #expect(engine.metrics.refutations == refutations)
      #expect(!engine.localMember(now: now).isDown)
    }
    #expect(engine.localID == own)
    // The incarnation can't be raised any further, so the node must raise its generation.
    let section = FakePeer.section(of: own, MemberStatus(incarnation: .max, state: .down))
    engine.hear(stranger.packet(.delta, [0] + section), now: now)
    #expect(engine.metrics.refutations == 2 && engine.localID.generation == 2)
    #expect(!engine.localMember(now: now).isDown)
  }
}
