import GrapevineCore
import Testing

/// Tests the engine's report on itself and its peers.
struct ReportTests {
  @Test func `the reported phi matches the detector's threshold`() {
    var window = ArrivalWindow(limit: 100, gapLimit: 20)
    let interval = TimeAmount.seconds(1)
    for index in 0..<100 {
      window.add(.milliseconds(700) + index * .milliseconds(6), interval: interval)
    }
    for threshold in 1...16 {
      let gap = window.gap(phi: threshold, interval: interval)
      let phi = window.phi(of: gap, interval: interval)
      #expect(abs(phi - Double(threshold)) < 0.05, "\(phi) at the gap of \(threshold)")
    }
    #expect(window.phi(of: .zero, interval: interval) == 0)
    #expect(window.phi(of: .max, interval: interval) == 128)
    let phis = (0..<300).map { window.phi(of: $0 * interval / 50, interval: interval) }
    #expect(zip(phis, phis.dropFirst()).allSatisfy { $0 <= $1 })
  }

  @Test func `the report shows an observed member's silence and round-trip time`() throws {
    var stage = Stage(4)
    func peer(_ index: Int) throws -> PeerReport {
      try #require(
        stage.engine.report(now: stage.now).peers.first { $0.id == stage.members[index].id }
      )
    }
    let before = try peer(0)
    #expect(before.phi.map { $0 < 3 } == true && before.roundTrip == nil && before.isLive)
    #expect(before.silence.map { $0 <= .milliseconds(500) } == true)
    stage.mute(0)
    while stage.packets(.ping, to: 0).isEmpty { stage.run(for: .milliseconds(10)) }
    stage.deaf = []
    stage.run(for: .seconds(1))
    // The fake member answers the probe without any delay.
    #expect(try peer(0).roundTrip == .microseconds(1))
    stage.mute(0)
    stage.run(for: .seconds(2))
    let after = try peer(0)
    #expect(after.phi.map { $0 > 8 } == true && after.silence.map { $0 >= .seconds(2) } == true)
    stage.run(for: .seconds(1))
    #expect(try peer(0).isAccused)
    #expect(stage.engine.report(now: stage.now).members.accused == 1)
  }

  @Test func `the report shows the versions and bytes that a peer has not confirmed`() throws {
    var pump = Pump()
    let (a, b) = (pump.add("a"), pump.add("b"))
    _ = pump.join(b, to: a)
    pump.run(for: .seconds(2))
    func peer(of node: Int) -> PeerReport { pump.engines[node].report(now: pump.now).peers[0] }
    #expect(peer(of: a).unconfirmedVersions == 0 && peer(of: a).unconfirmedBytes == 0)
    pump.carriesDatagrams = false
    for index in 0..<5 { try pump.set(a, "key-\(index)", "0123456789") }
    #expect(peer(of: a).unconfirmedVersions == 5 && peer(of: a).unconfirmedBytes == 75)
    #expect(peer(of: b).unconfirmedVersions == 0)
    pump.carriesDatagrams = true
    pump.run(for: .seconds(2))
    #expect(peer(of: a).unconfirmedVersions == 0 && peer(of: a).unconfirmedBytes == 0)
    let report = pump.engines[b].report(now: pump.now)
    #expect(report.state.entries == 5 && report.members.live == 2)
    #expect(report.fingerprint == pump.engines[a].fingerprint)
  }

  @Test func `the version lag counts announced versions that the node lacks`() throws {
    var engine = Engine.alone("node", .init())
    let member = FakePeer()
    engine.hear(member.packet(.delta, [0] + member.section()), now: Engine.start)
    func digest(version: Version) -> [UInt8] {
      var body: [UInt8] = []
      DigestRange(lower: .lowest, upper: .highest, body: .entries(count: 1)).write(to: &body)
      DigestEntry(
        key: MemberKey(member.id),
        progress: Progress(version: version, compacted: 0),
        statusHash: MemberStatus().shortHash
      ).write(to: &body)
      return member.packet(.digest, body)
    }
    engine.hear(digest(version: 7), now: Engine.start)
    #expect(engine.report(now: Engine.start).peers[0].versionLag == 7)
    // A digest with an older version doesn't lower the lag.
    engine.hear(digest(version: 0), now: Engine.start)
    #expect(engine.report(now: Engine.start).peers[0].versionLag == 7)
  }

  @Test func `each time a member comes back up counts as a flap`() {
    var stage = Stage(4)
    for incarnation in 1...3 as ClosedRange<UInt64> {
      stage.push(1, about: 0, MemberStatus(incarnation: incarnation - 1, state: .left))
      stage.push(0, about: 0, MemberStatus(incarnation: incarnation))
    }
    let report = stage.engine.report(now: stage.now)
    #expect(report.peers.map(\.flaps) == [3, 0, 0, 0] && report.metrics.flaps == 3)
  }
}
