import GrapevineCore
import TestSupport
import Testing

/// Tests how a node handles exit marks, which claim that a member's process has ended.
struct ExitMarkTests {
  /// Creates a node without liveness connections, whose connection attempts are all refused.
  private static func stage(_ count: Int = 4) -> Stage {
    var configuration = Stage.wide
    configuration.fastDetection = true
    var stage = Stage(count, configuration, warmUp: .seconds(1))
    stage.refusing = Set(0..<count)
    return stage
  }

  @Test func `a member is down after two exit marks, a refused connection and no ping reply`() {
    var stage = Self.stage()
    stage.mute(0)
    for observer in [1, 2] { stage.pushExit(of: 0, by: observer) }
    stage.run(for: .milliseconds(4))
    #expect(stage.isDown(0) == false)
    stage.run(for: .milliseconds(2))
    #expect(stage.isDown(0) == true)
  }

  @Test func `two checked marks bring a member down without a connection`() {
    var stage = Self.stage()
    stage.mute(0)
    stage.run(for: .milliseconds(10))
    for observer in [1, 2] { stage.pushExit(of: 0, by: observer, isChecked: true) }
    stage.run(for: .milliseconds(1))
    #expect(stage.isDown(0) == true && !stage.opened.contains { $0.member == 0 })
  }

  @Test(arguments: [true, false])
  func `one mark and a report make a node check for itself`(hasEnded: Bool) {
    var stage = Self.stage()
    if hasEnded { stage.mute(0) }
    stage.run(for: .milliseconds(10))
    stage.pushExit(of: 0, by: 1, isChecked: true)
    stage.push(2, about: 0, MemberStatus(state: .down))
    stage.run(for: .milliseconds(10))
    #expect(stage.isDown(0) == hasEnded)
  }

  enum Doubt: CaseIterable {
    case oneObserver, oneUnchecked, heardSince, usesLocks
  }

  @Test(arguments: Doubt.allCases)
  func `checked marks don't bring down a running member if there is a doubt`(doubt: Doubt) {
    var stage = Self.stage()
    if doubt == .usesLocks {
      stage.engine.claimInTestRing(LockID(prefix: "test", key: "key"), now: stage.now)
    }
    stage.run(for: .milliseconds(10))
    stage.pushExit(of: 0, by: 1, isChecked: true)
    if doubt == .heardSince { stage.push(0, about: 3, MemberStatus()) }
    stage.pushExit(of: 0, by: doubt == .oneObserver ? 1 : 2, isChecked: doubt != .oneUnchecked)
    stage.run(for: .milliseconds(100))
    #expect(stage.isDown(0) == false)
  }

  enum Gap: CaseIterable {
    case oneObserver, oldIncarnation, noRefusal, answersPings, switchedOff
  }

  @Test(arguments: Gap.allCases)
  func `a member is not declared down if any condition for a fast exit is missing`(gap: Gap) {
    var stage = gap == .switchedOff ? Stage(4, warmUp: .seconds(1)) : Self.stage()
    stage.refusing = gap == .noRefusal ? [] : [0]
    if gap != .answersPings { stage.mute(0) }
    if gap == .oldIncarnation {
      stage.push(1, about: 0, MemberStatus(incarnation: 1, suspectedBy: [stage.key(1)]))
    }
    for observer in [1, gap == .oneObserver ? 1 : 2] { stage.pushExit(of: 0, by: observer) }
    stage.run(for: .milliseconds(500))
    #expect(stage.isDown(0) == false)
  }

  @Test func `repeated marks cause four connections at most`() {
    var stage = Self.stage()
    for _ in 0..<20 {
      for observer in [1, 2] { stage.pushExit(of: 0, by: observer) }
      stage.run(for: .milliseconds(10))
    }
    #expect(stage.opened.count { $0.member == 0 } == 4)
  }

  @Test func `at most 64 members are checked at a time`() {
    var stage = Self.stage(70)
    for member in 1..<70 { stage.pushExit(of: member, by: 0) }
    #expect(stage.engine.exitCheckCount == 64)
  }

  private static func connect(_ stranger: FakePeer, to engine: inout Engine) -> StreamID {
    engine.hear(stranger.packet(.delta, [0] + stranger.section()))
    let stream = engine.streamAccepted(from: FakePeer.endpoint, now: Engine.start)
    var hello = Array(stranger.hello(.liveness).dropFirst(FrameKind.headerSize))
    hello.appendFixed(UInt64(FakePeer.endpoint.port), size: 2)
    engine.hear(stream, stranger.frame(.hello, hello))
    return stream
  }

  @Test func `a node keeps one liveness connection per observer, and at most 32 in total`() {
    var engine = Engine.alone()
    for _ in 0..<3 { _ = Self.connect(FakePeer(), to: &engine) }
    #expect(engine.livenessCounts.held == 1)
    for index in 0..<40 {
      _ = Self.connect(FakePeer(id: MemberID(name: "\(index)", generation: 1)), to: &engine)
    }
    #expect(engine.livenessCounts.held == 32)
    let aborted = engine.streamActions().count { if case .abort = $0 { true } else { false } }
    #expect(aborted == 43 - 32)
  }

  @Test func `a liveness connection that receives data is reset`() {
    var engine = Engine.alone()
    let stream = Self.connect(FakePeer(), to: &engine)
    #expect(engine.streamActions().last == .keepOpen(stream))
    engine.hear(stream, [0])
    #expect(engine.streamActions() == [.abort(stream)])
  }
}

extension Stage {
  /// Delivers an observer's push that suspects a member and carries an exit mark.
  fileprivate mutating func pushExit(of index: Int, by observer: Int, isChecked: Bool = false) {
    var body: [UInt8] = []
    PushHeader(hops: 1, arc: Arc(lower: key(observer), upper: key(observer))).write(to: &body)
    body += Self.section(of: members[index].id, index, MemberStatus(suspectedBy: [key(observer)]))
    let head = Section.begin(key(index), in: &body)
    ExitMark(incarnation: 0, observer: key(observer), isChecked: isChecked).write(to: &body)
    Section.end(head, in: &body)
    send(observer, .push, body)
  }
}
