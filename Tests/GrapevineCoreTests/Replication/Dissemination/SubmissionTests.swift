import GrapevineCore
import Testing

/// Tests a busy writer whose collectors push nothing unless the test says so.
struct SubmissionTests {
  private func write(size: Int, _ stage: inout Stage) throws {
    let (key, value) = ("\(stage.now.nanoseconds)", [UInt8](repeating: 1, count: size))
    _ = try stage.engine.update([.set(key: key, value: value)], now: stage.now)
    stage.pause(for: .zero)
  }

  private func submissions(_ stage: Stage) -> [Stage.Packet] {
    stage.packets(.push).filter { packet in
      var reader = WireReader(PacketHeader.size..<packet.bytes.count)
      let bytes = packet.bytes
      let arc = (try? PushHeader.read(bytes.span, &reader))?.arc
      return packet.member.map { Arc(submittingTo: stage.key($0)) } == arc
    }
  }

  @Test(arguments: [true, false])
  func `a change that no collector brings back goes to the next ones, once`(comesBack: Bool) throws
  {
    var stage = Stage(30)
    // In some turns the node is a collector itself.
    for _ in 0..<4 where submissions(stage).count != 2 {
      for _ in 0..<40 {
        try write(size: 400, &stage)
        stage.run(for: .milliseconds(10))
      }
      stage.run(for: .milliseconds(120))
      stage.forget()
      try write(size: 8, &stage)
    }
    let first = submissions(stage)
    try #require(first.count == 2)
    stage.forget()
    if comesBack {
      var bytes: [UInt8] = []
      let key = stage.engine.ownKey
      PushHeader(hops: 1, arc: Arc(lower: key, upper: key)).write(to: &bytes)
      stage.send(0, .push, bytes + first[0].bytes[(PacketHeader.size + PushHeader.size)...])
    }
    stage.run(for: .seconds(1))
    let later = submissions(stage)
    #expect(later.count == (comesBack ? 0 : 2))
    #expect(Set(later.map(\.member)).isDisjoint(with: first.map(\.member)))
    #expect(later.allSatisfy { $0.at.since(first[0].at) < .milliseconds(60) })
  }
}
