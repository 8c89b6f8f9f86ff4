import GrapevineCore
import Testing

/// Tests when a flapping node stops refuting suspicions, and when it resumes.
struct FlapDampingTests {
  private static let interval: UInt64 = 500_000_000

  private static func time(_ intervals: Int) -> Instant {
    Instant(nanoseconds: 1_000_000_000_000 + UInt64(intervals) * interval)
  }

  /// Returns the state of a node that was damped `count` times, each time by failed checks in a
  /// row.
  private static func damped(_ count: Int, every pause: Int = 40) -> (FlapDamping, now: Int) {
    var damping = FlapDamping(interval: interval)
    for turn in 0..<count {
      damping.end()
      for _ in 0..<FlapDamping.failureLimit { damping.noteFailure(now: time(turn * pause)) }
    }
    return (damping, (count - 1) * pause)
  }

  /// Returns how many checks must pass before damping ends.
  private static func passesNeeded(_ damping: FlapDamping, at now: Int) -> Int {
    var damping = damping
    return 1 + (0..<100).prefix { !damping.noteSuccess(now: time(now + $0)) }.count
  }

  @Test func `what is claimed is refuted at once, and then members are asked`() {
    var damping = FlapDamping(interval: Self.interval)
    let permits = damping.permitsRefutation(of: 3, now: Self.time(0))
    #expect(permits && damping.dueAt == Self.time(0))
  }

  @Test func `two failed checks in a row damp, one does not`() {
    var damping = FlapDamping(interval: Self.interval)
    damping.noteFailure(now: Self.time(0))
    #expect(!damping.isActive)
    _ = damping.noteSuccess(now: Self.time(1))
    damping.noteFailure(now: Self.time(2))
    #expect(!damping.isActive)
    damping.noteFailure(now: Self.time(3))
    #expect(damping.isActive && damping.dueAt == Self.time(3 + FlapDamping.pause))
    let permits = damping.permitsRefutation(of: 3, now: Self.time(4))
    #expect(!permits && damping.incarnation == 3)
  }

  @Test func `half of those who are asked are enough`() {
    let asked = (1...5).map { MemberKey(rawValue: $0) }
    var check = FlapDamping.Check(sequence: 1, endsAt: Self.time(1), waiting: asked)
    check.waiting.removeLast(2)
    #expect(!check.isPassed)
    check.waiting.removeLast()
    #expect(check.isPassed)
  }

  @Test func `each time more checks must pass in a row, up to a limit`() {
    let needed = (1...5).map { count in
      let (damping, now) = Self.damped(count)
      return Self.passesNeeded(damping, at: now)
    }
    #expect(needed == [FlapDamping.firstGoal, 4, FlapDamping.goalLimit, 8, 8])
  }

  @Test func `a check that fails in between counts from the beginning`() {
    var (damping, now) = Self.damped(1)
    let isOver = damping.noteSuccess(now: Self.time(now + 1))
    #expect(!isOver)
    damping.noteFailure(now: Self.time(now + 2))
    #expect(Self.passesNeeded(damping, at: now + 3) == FlapDamping.firstGoal)
  }

  @Test func `what is long over is forgotten`() {
    let (damping, now) = Self.damped(3, every: FlapDamping.memory)
    #expect(Self.passesNeeded(damping, at: now) == FlapDamping.firstGoal)
  }

  /// Creates a node that gets no replies to its pings and has been declared down twice.
  private static func dampedStage() -> Stage {
    var stage = Stage(2)
    stage.deaf = [0, 1]
    for incarnation: UInt64 in 0...1 {
      let status = MemberStatus(incarnation: incarnation, verdict: .down)
      let section = Stranger.section(
        of: stage.engine.localID,
        status,
        at: stage.engine.localEndpoint
      )
      stage.say(0, .delta, [0] + section)
      stage.run(for: .seconds(10))
    }
    #expect(stage.count(of: .damped(true)) == 1)
    return stage
  }

  @Test func `a damped node that has left does not concede that it is down`() throws {
    var stage = Self.dampedStage()
    stage.engine.leave(now: stage.now)
    stage.forget()
    var body: [UInt8] = []
    Ping(sequence: 1, target: stage.engine.ownKey).writeHead(to: &body)
    let down = MemberStatus(incarnation: 1, verdict: .down)
    body += Stranger.section(of: stage.engine.localID, down, at: stage.engine.localEndpoint)
    stage.say(0, .ping, body)
    let bytes = try #require(stage.packets(.ack).first).bytes
    var reader = WireReader(PacketHeader.size..<bytes.count)
    let ack = try Ping.read(bytes.span, &reader)
    #expect(ack.section?.claim?.status.verdict == .left)
  }

  @Test func `a damped node that has left stays so when it is answered`() {
    var stage = Self.dampedStage()
    func answerPings(_ stage: inout Stage) {
      for ping in stage.packets(.ping) {
        stage.say(ping.member ?? 0, .ack, Array(ping.bytes[PacketHeader.size...].prefix(12)))
      }
    }
    for _ in 0..<200 where stage.count(of: .damped(false)) == 0 {
      stage.forget()
      stage.run(for: .milliseconds(100))
      var leaver = stage
      leaver.engine.leave(now: stage.now)
      answerPings(&leaver)
      #expect(leaver.engine.status(of: leaver.engine.ownKey)?.verdict == .left)
      answerPings(&stage)
    }
    #expect(stage.count(of: .damped(false)) == 1)
  }
}
