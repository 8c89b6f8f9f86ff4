import GrapevineCore
import Testing

/// Tests when a flapping node stops refuting suspicions, and when it resumes.
struct FlapDampingTests {
  private static let interval = TimeAmount.milliseconds(500)

  private static func time(_ intervals: Int) -> Instant {
    Instant.zero.advanced(by: .seconds(1_000) + intervals * interval)
  }

  /// Returns the state of a node that was damped `count` times, each time by failed checks in a
  /// row.
  private static func damped(_ count: Int, every pause: Int = 40) -> (FlapDamping, now: Int) {
    var damping = FlapDamping(interval: interval)
    for turn in 0..<count {
      damping.end()
      for _ in 0..<FlapDamping.failureLimit { damping.recordFailure(now: time(turn * pause)) }
    }
    return (damping, (count - 1) * pause)
  }

  /// Returns how many checks must pass before damping ends.
  private static func passesNeeded(_ damping: FlapDamping, at now: Int) -> Int {
    var damping = damping
    return 1 + (0..<100).prefix { !damping.recordSuccess(now: time(now + $0)) }.count
  }

  @Test func `an undamped node refutes immediately and schedules a check`() {
    var damping = FlapDamping(interval: Self.interval)
    let permits = damping.permitsRefutation(of: 3, now: Self.time(0))
    #expect(permits && damping.dueAt == Self.time(0))
  }

  @Test func `damping starts after two failed checks in a row, not after one`() {
    var damping = FlapDamping(interval: Self.interval)
    damping.recordFailure(now: Self.time(0))
    #expect(!damping.isActive)
    _ = damping.recordSuccess(now: Self.time(1))
    damping.recordFailure(now: Self.time(2))
    #expect(!damping.isActive)
    damping.recordFailure(now: Self.time(3))
    #expect(damping.isActive && damping.dueAt == Self.time(3 + FlapDamping.checkDelay))
    let permits = damping.permitsRefutation(of: 3, now: Self.time(4))
    #expect(!permits && damping.incarnation == 3)
  }

  @Test func `a check passes once half of the pinged members have answered`() {
    let asked = (1...5).map { MemberKey(rawValue: $0) }
    var check = FlapDamping.Check(sequence: 1, endsAt: Self.time(1), waiting: asked)
    check.waiting.removeLast(2)
    #expect(!check.hasPassed)
    check.waiting.removeLast()
    #expect(check.hasPassed)
  }

  @Test func `each repeated damping needs more passed checks to end, up to a limit`() {
    let needed = (1...5).map { count in
      let (damping, now) = Self.damped(count)
      return Self.passesNeeded(damping, at: now)
    }
    #expect(
      needed == [FlapDamping.initialRequiredSuccesses, 4, FlapDamping.requiredSuccessesLimit, 8, 8]
    )
  }

  @Test func `a failed check resets the count of passed checks`() {
    var (damping, now) = Self.damped(1)
    let isOver = damping.recordSuccess(now: Self.time(now + 1))
    #expect(!isOver)
    damping.recordFailure(now: Self.time(now + 2))
    #expect(Self.passesNeeded(damping, at: now + 3) == FlapDamping.initialRequiredSuccesses)
  }

  @Test func `damping long ago does not raise the number of required checks`() {
    let (damping, now) = Self.damped(3, every: FlapDamping.historyLifetime)
    #expect(Self.passesNeeded(damping, at: now) == FlapDamping.initialRequiredSuccesses)
  }

  /// Creates a node that gets no replies to its pings and has been declared down twice.
  private static func dampedStage() -> Stage {
    var stage = Stage(2)
    stage.deaf = [0, 1]
    for incarnation: UInt64 in 0...1 {
      let status = MemberStatus(incarnation: incarnation, state: .down)
      let section = FakePeer.section(
        of: stage.engine.localID,
        status,
        at: stage.engine.localEndpoint
      )
      stage.send(0, .delta, [0] + section)
      stage.run(for: .seconds(10))
    }
    #expect(stage.count(of: .damped(true)) == 1)
    return stage
  }

  @Test func `a damped node that has left reports itself as left, not as down`() throws {
    var stage = Self.dampedStage()
    stage.engine.leave(now: stage.now)
    stage.forget()
    var body: [UInt8] = []
    Ping(sequence: 1, target: stage.engine.ownKey).writeHeader(to: &body)
    let down = MemberStatus(incarnation: 1, state: .down)
    body += FakePeer.section(of: stage.engine.localID, down, at: stage.engine.localEndpoint)
    stage.send(0, .ping, body)
    let bytes = try #require(stage.packets(.ack).first).bytes
    var reader = WireReader(PacketHeader.size..<bytes.count)
    let ack = try Ping.read(bytes.span, &reader)
    #expect(ack.section?.claim?.status.state == .left)
  }

  @Test func `a damped node that has left does not come back when its checks pass`() {
    var stage = Self.dampedStage()
    func answerPings(_ stage: inout Stage) {
      for ping in stage.packets(.ping) {
        stage.send(ping.member ?? 0, .ack, Array(ping.bytes[PacketHeader.size...].prefix(12)))
      }
    }
    for _ in 0..<200 where stage.count(of: .damped(false)) == 0 {
      stage.forget()
      stage.run(for: .milliseconds(100))
      var leaver = stage
      leaver.engine.leave(now: stage.now)
      answerPings(&leaver)
      #expect(leaver.engine.status(of: leaver.engine.ownKey)?.state == .left)
      answerPings(&stage)
    }
    #expect(stage.count(of: .damped(false)) == 1)
  }
}
