import TestSupport
import GrapevineCore
import Testing

/// Tests round-robin heartbeats and how observers alert each other
/// (docs/internals/membership.md#silence).
struct RoundRobinRuleTests {
  /// Creates a cluster of four nodes that all observe each other.
  private static func quartet(pace: Int = 3) -> Stage {
    var configuration = GossipConfiguration()
    configuration.fastDetection = false
    return Stage(3, configuration, pace: pace)
  }

  @Test func `each round one observer gets a heartbeat, and there is little other traffic`() {
    var stage = Self.quartet()
    stage.run(for: .seconds(30))
    let rounds = stage.rounds
    #expect((55...65).contains(rounds.count) && rounds.allSatisfy { $0.count == 1 })
    #expect(Set(rounds.prefix(3)).count == 3)
    #expect(zip(rounds, rounds.dropFirst(3)).allSatisfy { $0 == $1 })
    // Allow for a ping to and from a random member, each every sixteenth round.
    #expect(stage.packets.count <= rounds.count + 2 * 4)
    #expect(stage.engine.metrics.suspicions == 0)
  }

  @Test func `all observers get every heartbeat while a quarter of the heartbeats are lost`() {
    var stage = Self.quartet(pace: 1)
    for _ in 0..<20 {
      stage.run(for: .milliseconds(1_500))
      stage.silent = [0, 1, 2]
      stage.run(for: .milliseconds(500))
      stage.silent = []
    }
    #expect(stage.rounds.suffix(8).allSatisfy { $0.count == 3 })
    stage.run(for: .seconds(30))
    #expect(stage.rounds.suffix(8).allSatisfy { $0.count == 1 })
  }

  @Test func `all observers get every heartbeat while many members are suspected`() {
    var stage = Stage(12, GossipConfiguration())
    for index in 1...4 {
      stage.mute(index)
      stage.push(0, about: index, MemberStatus(suspectedBy: [stage.key(0)]))
    }
    stage.forget()
    stage.run(for: .seconds(2))
    #expect(!stage.rounds.isEmpty && stage.rounds.allSatisfy { $0.count >= 3 })
  }

  @Test(.slow)
  func `while pushes are rate-limited, non-observers get heartbeats and round robin continues`() {
    var stage = Stage(30, GossipConfiguration(), warmUp: .seconds(4))
    let observers = Set(stage.rings(3).observers(of: 0).map { $0 - 1 })
    for incarnation in 1...20 as ClosedRange<UInt64> {
      // The node forwards this push to all other members.
      var body: [UInt8] = []
      PushHeader(hops: 1, arc: Arc(excluding: stage.key(0))).write(to: &body)
      body += Stage.section(of: stage.members[0].id, 0, MemberStatus(incarnation: incarnation))
      stage.send(0, .push, body)
      stage.run(for: .milliseconds(250))
    }
    #expect(stage.rounds.count { $0.count > 1 } > stage.rounds.count / 2)
    #expect(stage.rounds.allSatisfy { $0.intersection(observers).count == 1 })
  }

  @Test func `a missed heartbeat causes one ping and no probe if the member answers`() {
    var stage = Self.quartet()
    stage.silent = [0]
    stage.run(until: stage.heardAt[0].advanced(by: 4 * Stage.interval))
    stage.silent = []
    stage.run(for: .seconds(3))
    #expect(stage.packets(.ping, to: 0).count == 1)
    #expect(stage.packets(.pingRequest).isEmpty && stage.opened.isEmpty)
    #expect(stage.engine.metrics.suspicions == 0)
  }

  @Test func `the other observers are the relays of a probe`() throws {
    var configuration = GossipConfiguration()
    configuration.relayCount = 2
    var stage = Stage(20, configuration, pace: 3)
    let member = try #require(stage.rings(3).observedMembers().first)
    stage.mute(member.slot - 1)
    stage.run(for: .seconds(3))
    let asked = Set(stage.packets(.pingRequest).prefix(2).compactMap(\.member).map(stage.key))
    #expect(asked == Set(member.observers).subtracting([stage.engine.ownKey]))
  }

  /// Delivers a ping request for member 0 from `asker`, `delay` after member 0's last heartbeat.
  private func alert(_ stage: inout Stage, by asker: Int, after delay: Duration) {
    let heardAt = stage.heardAt[0]
    while stage.heardAt[0] == heardAt { stage.run(for: .milliseconds(1)) }
    stage.silent = [0]
    stage.run(for: delay)
    var body: [UInt8] = []
    PingRequest(sequence: 7, target: stage.key(0)).write(to: &body)
    stage.send(asker, .pingRequest, body)
    #expect(stage.packets(.ping, to: 0).last?.at == stage.now)
    stage.run(for: .milliseconds(20))
  }

  /// Returns whether such a ping request makes the node probe member 0, which doesn't answer.
  private func isAlerted(_ stage: Stage, by asker: Int, after delay: Duration) -> Bool {
    var stage = stage
    stage.deaf = [0]
    alert(&stage, by: asker, after: delay)
    return stage.engine.metrics.suspicions == 1
  }

  @Test func `a ping request from another observer starts a probe, unless heartbeats are recent`() {
    #expect(isAlerted(Self.quartet(), by: 1, after: .milliseconds(500)))
    #expect(!isAlerted(Self.quartet(), by: 1, after: .milliseconds(490)))
    #expect(!isAlerted(Self.quartet(pace: 1), by: 1, after: .milliseconds(500)))
  }

  @Test func `an alerted observer starts no probe if the member answers the relayed ping`() {
    var stage = Self.quartet()
    alert(&stage, by: 1, after: .seconds(1))
    #expect(stage.engine.metrics.suspicions == 0 && stage.opened.isEmpty)
  }

  @Test func `an alerted observer suspects nobody before it has missed a heartbeat itself`() {
    var stage = Self.quartet()
    stage.deaf = [0]
    alert(&stage, by: 1, after: .milliseconds(500))
    let overdueAt = stage.heardAt[0].advanced(by: Stage.interval * 34 / 10)
    stage.run(for: .seconds(2))
    #expect(stage.claims(to: 0).first?.at == overdueAt)
  }

  @Test func `an observer without recent input also pings another member when it probes`() {
    var stage = Self.quartet()
    stage.mute(0)
    while stage.opened.isEmpty { stage.run(for: .milliseconds(10)) }
    let pinged = stage.packets(.ping).filter { $0.at == stage.opened[0].at }
    #expect(pinged.map(\.member) == [0, 2])
  }

  @Test func `a ping request from a non-observer starts no probe`() throws {
    // Use the smallest cluster in which the node observes member 0.
    let stages = (5...30).lazy.map { Stage($0, GossipConfiguration(), pace: 3) }
    let stage = try #require(stages.first { $0.observed(by: 3).contains(0) })
    let observers = stage.rings(3).observers(of: 1)
    for asker in stage.members.indices.dropFirst() {
      #expect(isAlerted(stage, by: asker, after: .seconds(1)) == observers.contains(asker + 1))
    }
  }
}

extension Stage {
  /// For each round, the members that got a scheduled heartbeat.
  fileprivate var rounds: [Set<Int>] {
    let scheduled = packets(.heartbeat)
      .filter { $0.bytes[PacketHeader.size] == Heartbeat.scheduledFlag }
    return Set(scheduled.map(\.at)).sorted().map { time in
      Set(scheduled.filter { $0.at == time }.compactMap(\.member))
    }
  }
}
