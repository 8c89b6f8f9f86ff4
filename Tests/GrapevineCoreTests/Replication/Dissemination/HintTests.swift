import GrapevineCore
import Testing

/// Tests hints, and the pulls for the gaps that they show.
struct HintTests {
  private static func push(_ sections: [UInt8], to stage: inout Stage) {
    var bytes: [UInt8] = []
    let key = stage.engine.ownKey
    PushHeader(hops: 1, arc: Arc(lower: key, upper: key)).write(to: &bytes)
    stage.send(0, .push, bytes + sections)
  }

  private static func hint(_ members: Range<Int>, _ stage: Stage) -> [UInt8] {
    Hint.section(naming: members.map { Hint(key: stage.key($0), version: 1) })
  }

  private static func change(of member: Int, _ stage: Stage) -> [UInt8] {
    HandMadeSection(base: 0, end: 1, entries: [Samples.entry("key", "value", at: 1)])
      .bytes(stage.key(member))
  }

  @Test func `one observer gets one hint for the changes of 25 ms`() {
    var stage = Stage(6)
    for member in 1..<4 { Self.push(Self.change(of: member, stage), to: &stage) }
    stage.run(for: .milliseconds(100))
    let sent = stage.packets(.push).map {
      Array($0.bytes[(PacketHeader.size + PushHeader.size)...])
    }
    #expect(sent == [Self.hint(1..<4, stage)])
  }

  @Test(arguments: [2, 3])
  func `a hint leads to a pull only if a push stays away`(arrivalCount: Int) {
    var stage = Stage(6)
    Self.push(Self.hint(1..<4, stage), to: &stage)
    stage.run(for: .milliseconds(2))
    for member in 1...arrivalCount { Self.push(Self.change(of: member, stage), to: &stage) }
    stage.run(for: .milliseconds(8))
    #expect(stage.engine.metrics.pullsOut == 3 - arrivalCount)
  }

  @Test func `a limited number of askers get a limited number of hints`() throws {
    var stage = Stage(12)
    let key = stage.engine.ownKey
    for member in 0..<12 {
      var bytes: [UInt8] = []
      PushHeader(hops: 1, arc: Arc(lower: key, upper: key)).write(to: &bytes)
      Signal.wantsHints.writePush(of: stage.key(member), to: &bytes)
      stage.send(member, .push, bytes)
    }
    let counts = (0...Version(Hints.countPerRequest)).map { base in
      stage.forget()
      let entry = Samples.entry("key", "value", at: base + 1)
      Self.push(
        HandMadeSection(base: base, end: base + 1, entries: [entry]).bytes(stage.key(1)),
        to: &stage
      )
      stage.run(for: .milliseconds(30))
      return stage.packets(.push).count
    }
    #expect(counts.dropLast().allSatisfy { 0...1 ~= $0 - Hints.askerLimit })
    #expect(counts.last == 1)
  }

  @Test(arguments: [Gaps.lifetime - 10, Gaps.lifetime + 10])
  func `a resting gap keeps its age until it is forgotten`(intervals: Int) {
    var stage = Stage(6)
    for _ in 0..<2 {
      stage.run(for: .milliseconds(500) * intervals)
      Self.push(Self.hint(1..<2, stage), to: &stage)
    }
    #expect(stage.engine.report(now: stage.now).stalls.isEmpty == (intervals > Gaps.lifetime))
  }

  @Test func `a gap that nobody fills is pulled a limited number of times`() {
    var stage = Stage(6)
    Self.push(Self.hint(1..<2, stage), to: &stage)
    stage.run(for: .seconds(20))
    #expect(stage.engine.metrics.pullsOut == Gaps.attemptLimit)
  }
}
