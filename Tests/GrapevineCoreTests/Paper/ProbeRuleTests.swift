import TestSupport
import GrapevineCore
import Testing

/// Tests the rules for probing a silent member.
///
/// See docs/internals/membership.md#probe-and-indirect-probe.
struct ProbeRuleTests {
  @Test func `a silent member is probed directly, through relays and by stream, in two rounds`()
    throws
  {
    var stage = Stage(4)
    let silentSince = stage.heardAt[0]
    stage.mute(0)
    stage.run(for: .seconds(3))
    let pings = stage.packets(.ping, to: 0)
    let first = try #require(stage.opened.first).at
    // A single ping precedes the probe.
    #expect(pings.count { $0.at < first } == 1)
    // With steady heartbeats, a phi of 8 corresponds to two to four intervals of silence.
    #expect((2...4).contains(first.since(silentSince) / Stage.interval))
    let suspectedAt = try #require(stage.claims(to: 0).first).at
    #expect(pings.count { $0.at >= first && $0.at < suspectedAt } == 2)
    let asked = stage.packets(.pingRequest).filter { $0.at == first }
    #expect(asked.count == 3 && Set(asked.map(\.member)).count == 3)
    #expect(asked.allSatisfy { $0.member != 0 })
    #expect(stage.packets(.pingRequest).filter { $0.at > first && $0.at < suspectedAt }.count == 3)
    #expect(stage.opened.map(\.member) == [0])
    // The probe times out after one interval, because round trips are short here.
    let patience = suspectedAt.since(first)
    #expect(patience >= Stage.interval && patience <= Stage.interval * 5 / 4)
    #expect(stage.engine.metrics.suspicions == 1 && stage.engine.metrics.accusationsOut == 1)
  }

  @Test(arguments: [3, 4, 6])
  func `a round trip is measured even if it takes longer than the probe`(quarters: Int) {
    var stage = Stage(4)
    stage.answerDelay = Stage.interval * quarters / 4
    stage.silent = [0]
    stage.run(for: .seconds(10))
    #expect(stage.engine.report(now: stage.now).peers[0].roundTrip == .milliseconds(125 * quarters))
    #expect(stage.engine.metrics.accusationsOut <= 1)
  }

  @Test func `the late ack of a paused member is not counted as a round trip`() {
    var stage = Stage(4)
    stage.answerDelay = 6 * Stage.interval
    stage.silent = [0]
    stage.run(for: .seconds(3))
    stage.answerDelay = .zero
    stage.run(for: .seconds(3))
    #expect(stage.engine.report(now: stage.now).peers[0].roundTrip == .microseconds(1))
  }

  @Test func `a ping dropped by a full queue is retried, and does not count as an attempt`() throws
  {
    var configuration = Stage.wide
    configuration.packetQueueLimit = 64
    var stage = Stage(4, configuration)
    stage.mute(0)
    var foreseen = stage
    foreseen.run(for: .seconds(3))
    let times = Set(foreseen.packets(.pingRequest).map(\.at)).sorted()
    for time in times.prefix(2) {
      stage.run(until: Instant(nanoseconds: time.nanoseconds - 1))
      stage.fillQueue()
      stage.run(until: time)
      #expect(!stage.packets(.ping, to: 0).contains { $0.at == time })
    }
    stage.run(for: .seconds(3))
    let suspectedAt = try #require(stage.claims(to: 0).first).at
    let asked = stage.packets(.ping, to: 0).map(\.at).filter { $0 >= times[0] && $0 < suspectedAt }
    #expect(asked.count == 2)
    #expect(asked.first?.since(try #require(times.first)) == Stage.interval / 4)
    #expect(stage.engine.metrics.suspicions == 1)
  }

  @Test func `a member that answers pings is never suspected, even without heartbeats`() {
    var stage = Stage(4)
    stage.silent = [0]
    stage.run(for: .seconds(60))
    #expect(stage.packets(.ping, to: 0).count >= 10 && stage.engine.metrics.suspicions == 0)
    #expect(stage.engine.metrics.accusationsOut == 0 && stage.isDown(0) == false)
    #expect(stage.engine.metrics.relayAnswers == 0 && stage.engine.metrics.streamAnswers == 0)
  }

  @Test(.slow)
  func `an indirect ack prevents a suspicion, and the same relay is tried first next time`() {
    var configuration = Stage.wide
    configuration.relayCount = 1
    var stage = Stage(8, configuration)
    stage.mute(0)
    stage.relays = [0: [1, 2, 3, 4, 5, 6, 7]]
    stage.run(for: .seconds(60))
    #expect(stage.engine.metrics.accusationsOut == 0)
    #expect(stage.engine.metrics.relayAnswers >= 10)
    let asked = stage.packets(.pingRequest).map(\.member)
    #expect(asked.count >= 10 && Set(asked).count == 1)
  }

  @Test func `a relay that is itself suspected is no longer used`() throws {
    var configuration = Stage.wide
    configuration.relayCount = 1
    var stage = Stage(8, configuration)
    stage.mute(0)
    stage.relays = [0: [1, 2, 3, 4, 5, 6, 7]]
    stage.run(for: .seconds(5))
    let relay = try #require(stage.packets(.pingRequest).last?.member)
    let accuser = relay == 1 ? 2 : 1
    stage.push(accuser, about: relay, MemberStatus(suspectedBy: [stage.key(accuser)]))
    stage.forget()
    stage.run(for: .seconds(5))
    let asked = stage.packets(.pingRequest).map(\.member)
    #expect(!asked.isEmpty && !asked.contains(relay))
    #expect(stage.engine.metrics.accusationsOut == 0)
  }

  @Test func `a relay's ack with the wrong sequence number does not prevent a suspicion`() {
    var stage = Stage(4)
    stage.mute(0)
    for _ in 0..<60 {
      stage.run(for: .milliseconds(100))
      for sequence in [0, 1, .max] as [SequenceNumber] {
        var body: [UInt8] = []
        Ping(sequence: sequence, target: stage.key(0)).writeHeader(to: &body)
        stage.send(1, .ack, body)
      }
    }
    #expect(stage.engine.metrics.accusationsOut >= 1)
  }

  @Test func `a member that answers only by stream is not suspected, and is reported once`() {
    var stage = Stage(4)
    stage.mute(0)
    stage.streaming = [0]
    stage.run(for: .seconds(60))
    let told = EngineEvent.answersByStreamOnly(stage.members[0].id)
    #expect(stage.count(of: told) == 1)
    #expect(stage.engine.metrics.accusationsOut == 0 && stage.isDown(0) == false)
    #expect(stage.engine.metrics.streamAnswers >= 10)
    // Its packets arrive again, so the next outage is reported too.
    stage.silent = []
    stage.run(for: .seconds(5))
    stage.silent = [0]
    stage.run(for: .seconds(60))
    #expect(stage.count(of: told) == 2)
  }

  @Test func `a stream answered by a different member does not prevent a suspicion`() {
    var stage = Stage(4)
    stage.mute(0)
    stage.streaming = [0]
    // A different member has the address now.
    stage.members[0].id = MemberID(name: "other", generation: 1)
    stage.run(for: .seconds(5))
    #expect(stage.engine.metrics.accusationsOut >= 1)
    #expect(stage.engine.metrics.streamAnswers == 0)
  }

  @Test func `a member is probed at the silence limit, however high the threshold is`() throws {
    var configuration = Stage.wide
    configuration.silenceLimit = 6
    configuration.suspicionThreshold = 64
    var stage = Stage(2, configuration)
    let silentSince = stage.heardAt[0]
    stage.mute(0)
    stage.run(for: .seconds(6))
    let first = try #require(stage.opened.first).at
    #expect((5...6).contains(first.since(silentSince) / Stage.interval))
  }

  @Test func `other packets postpone a probe without changing the heartbeat statistics`() throws {
    var stage = Stage(3)
    stage.silent = [0]
    for _ in 0..<100 {
      stage.run(for: .milliseconds(100))
      stage.send(0, .digest, [])
    }
    #expect(stage.engine.metrics.suspicions == 0)
    let silentSince = stage.now
    stage.deaf = [0]
    stage.run(for: .seconds(3))
    let first = try #require(stage.opened.first).at
    #expect((2...3).contains(first.since(silentSince) / Stage.interval))
  }

  /// Receiving a member's state shows only that the sender has a copy of it.
  @Test func `a member's state sent by other members does not prove that it is alive`() throws {
    var stage = Stage(4)
    let silentSince = stage.heardAt[0]
    stage.mute(0)
    for version in 1...50 as ClosedRange<Version> {
      stage.run(for: .milliseconds(100))
      let entry = Samples.entry("key", "value \(version)", at: version)
      let section = HandMadeSection(base: version - 1, end: version, entries: [entry])
      stage.send(1, .delta, [0] + section.bytes(stage.key(0)))
      stage.sendDelta(2, about: 0, MemberStatus())
    }
    #expect(stage.engine.version(of: stage.members[0].id.name) == 50)
    let suspectedAt = try #require(stage.claims(to: 0).first).at
    #expect(suspectedAt.since(silentSince) <= 5 * Stage.interval)
  }

  /// The time that a member was down must not enter its heartbeat statistics.
  @Test func `a member that came back up is suspected as quickly as before`() throws {
    var stage = Stage(4)
    stage.mute(0)
    let foundBefore = stage.silenceUntilSuspected(0)
    let before = try #require(foundBefore)
    stage.run(for: .seconds(30))
    #expect(stage.isDown(0) == true)
    stage.unmute(0)
    stage.push(0, about: 0, MemberStatus(incarnation: 1))
    #expect(stage.isDown(0) == false)
    stage.run(for: .seconds(8))
    stage.mute(0)
    let foundAfter = stage.silenceUntilSuspected(0)
    let after = try #require(foundAfter)
    #expect(after <= before + Stage.interval, "\(after), \(before) before")
  }

  @Test func `a node immediately pings a member that it inherits from a failed observer`() throws {
    var configuration = GossipConfiguration()
    configuration.observerCount = 1
    var stage = Stage(12, configuration)
    // Find a member that the node doesn't observe yet, but inherits when `gone` is down.
    let observed = Set(stage.observed(by: configuration.observerCount))
    let gone = try #require(stage.predecessor(observed, ringCount: 1))
    let inherited = try #require(
      Set(stage.observed(by: 1, without: gone)).subtracting(observed).first
    )
    stage.mute(gone)
    stage.push(
      (inherited + 1) % 12 == gone ? (inherited + 2) % 12 : (inherited + 1) % 12,
      about: gone,
      MemberStatus(state: .down)
    )
    stage.run(for: .milliseconds(1_124))
    #expect(stage.isDown(gone) == false)
    stage.silent.insert(inherited)
    stage.forget()
    stage.run(for: .milliseconds(2))
    #expect(stage.isDown(gone) == true)
    let at = stage.now
    stage.run(for: .milliseconds(100))
    let ping = try #require(stage.packets(.ping, to: inherited).first)
    #expect(ping.at.since(at) <= Stage.interval / 8)
  }
}

extension Stage {
  /// Fills the outgoing packet queue, so that further packets are dropped until it is drained.
  mutating func fillQueue() {
    var body: [UInt8] = []
    Ping(sequence: 1, target: MemberKey(engine.localID)).writeHeader(to: &body)
    let packet = members[1].packet(.ping, body)
    for _ in 0..<64 { engine.receive(packet.span, from: Self.endpoint(1), now: now) }
  }

  /// Computes the members that the node observes, assuming that all but `gone` are live.
  func observed(by ringCount: Int, without gone: Int? = nil) -> [Int] {
    rings(ringCount, without: gone).observedMembers().map { $0.slot - 1 }
  }

  /// Computes the node's rings; the node has slot 0, and the members follow.
  func rings(_ ringCount: Int, without gone: Int? = nil) -> ObserverRings {
    var table = MemberTable(hash: Samples.hash)
    table.insert(Samples.record("node", generation: 1))
    for member in members {
      var record = Samples.record(member.id.name, generation: member.id.generation)
      if let gone, members[gone].id == member.id { record.status.state = .down }
      table.insert(record)
    }
    return ObserverRings(table: table, ringCount: ringCount, ownSlot: 0)
  }

  /// Finds a member whose failure gives the node a new member to observe.
  func predecessor(_ observed: Set<Int>, ringCount: Int) -> Int? {
    members.indices.first { gone in
      !Set(self.observed(by: ringCount, without: gone)).subtracting(observed).isEmpty
    }
  }
}
