import GrapevineCore
import GrapevineHashing
import TestSupport
import Testing

struct PieceAssemblyTests {
  private static let section: [UInt8] = (0..<1_000).map { UInt8(truncatingIfNeeded: $0 * 7) }

  private static func add(
    _ range: Range<Int>,
    of bytes: [UInt8] = section,
    hash: UInt64 = XXH64.hash(section),
    to assembly: inout PieceAssembly
  ) -> [UInt8]? {
    let piece = Piece(hash: hash, totalSize: bytes.count, offset: range.lowerBound, content: range)
    return assembly.add(piece, bytes.span, now: Instant(nanoseconds: 5))
  }

  @Test func `pieces are joined in any order, with repetitions and overlaps`() {
    var assembly = PieceAssembly()
    for range in [600..<1_000, 0..<300, 0..<300, 100..<200, 250..<500] {
      #expect(Self.add(range, to: &assembly) == nil)
    }
    #expect(Self.add(400..<700, to: &assembly) == Self.section && assembly.count == 0)
  }

  @Test func `pieces that don't match their hash are dropped`() {
    var assembly = PieceAssembly()
    #expect(Self.add(0..<500, to: &assembly) == nil)
    #expect(Self.add(500..<1_000, of: Self.section.reversed(), to: &assembly) == nil)
    #expect(assembly.count == 0)
  }

  @Test func `a section beyond the limit replaces the oldest`() {
    var assembly = PieceAssembly()
    _ = Self.add(0..<500, to: &assembly)
    for hash in 1..<UInt64(PieceAssembly.limit) { _ = Self.add(0..<1, hash: hash, to: &assembly) }
    var crowded = assembly
    #expect(Self.add(500..<1_000, to: &assembly) == Self.section)
    _ = Self.add(0..<1, hash: 0, to: &crowded)
    #expect(crowded.count == PieceAssembly.limit && Self.add(500..<1_000, to: &crowded) == nil)
  }

  @Test func `a section in too many pieces is dropped, and so is an old one`() {
    var assembly = PieceAssembly()
    for offset in 1..<PieceAssembly.pieceLimit { _ = Self.add(offset..<offset + 1, to: &assembly) }
    var waiting = assembly
    _ = Self.add(900..<901, to: &assembly)
    #expect(waiting.count == 1 && assembly.count == 0)
    waiting.expire(before: Instant(nanoseconds: 6))
    #expect(waiting.count == 0)
  }
}

/// Tests what a node keeps of pushes that it can't apply yet.
struct EarlyPushTests {
  private static func push(_ sections: [UInt8], arc: Arc? = nil) -> [UInt8] {
    var bytes: [UInt8] = []
    PushHeader(hops: 1, arc: arc ?? Arc(lower: .lowest, upper: .highest)).write(to: &bytes)
    return bytes + sections
  }

  private static func change(_ version: Version, of key: MemberKey, size: Int = 1) -> [UInt8] {
    let entry = Samples.entry("key-\(version)", String(repeating: "v", count: size), at: version)
    return HandMadeSection(base: version - 1, end: version, entries: [entry]).bytes(key)
  }

  private static func offer(_ version: Version, of key: MemberKey) -> [UInt8] {
    var bytes: [UInt8] = []
    let section = Section.begin(key, in: &bytes)
    Section.write(pointerTo: version, to: &bytes)
    Section.end(section, in: &bytes)
    return bytes
  }

  @Test(.slow, arguments: [(EarlySections.limit, 1), (EarlySections.sizeLimit / 2_016, 2_000)])
  func `pushes that overtake others are applied in order, up to the limits`(count: Int, size: Int) {
    for extra in [0, 2] {
      var stage = Stage(3)
      let (key, last) = (stage.key(2), Version(count + extra + 1))
      for version in 2...last {
        stage.send(1, .push, Self.push(Self.change(version, of: key, size: size)))
      }
      #expect(stage.engine.version(of: key) == 0)
      stage.send(1, .push, Self.push(Self.change(1, of: key)))
      #expect(stage.engine.version(of: key) == (extra == 0 ? last : 1))
    }
  }

  @Test func `an offer is forwarded only once its change has arrived`() {
    var stage = Stage(6)
    stage.send(1, .push, Self.push(Self.offer(1, of: stage.key(2))))
    #expect(stage.packets(.push).isEmpty && stage.packets(.digest, to: 1).count == 1)
    stage.send(1, .delta, [Delta.Flags.final.rawValue] + Self.change(1, of: stage.key(2)))
    #expect(stage.packets(.push).count == 6)
  }

  @Test func `an answer without a signal ends its pull, so that the next one needn't wait`() {
    var stage = Stage(6)
    for version in 1...3 as ClosedRange<Version> {
      stage.send(1, .push, Self.push(Self.offer(version, of: stage.key(2))))
      stage.send(1, .delta, [Delta.Flags.final.rawValue] + Self.change(version, of: stage.key(2)))
      stage.run(for: .milliseconds(1))
    }
    #expect(stage.engine.metrics.pullsOut == 3)
  }

  @Test(.slow) func `a flood of gaps and offers stays within the limits, and its pulls end`() throws
  {
    var stage = Stage(6)
    for number in 1...1_000 as ClosedRange<UInt64> {
      let key = MemberKey(rawValue: number)
      let arc = Arc(lower: key, upper: .highest)
      stage.send(Int(number % 6), .push, Self.push(Self.change(9, of: key)))
      stage.send(1, .push, Self.push(Self.offer(9, of: stage.key(2)), arc: arc))
    }
    try stage.engine.verifyInvariants()
    #expect(stage.packets(.digest).count <= LinkMonitor.neighborLimit)
    stage.run(for: .seconds(120))
    let count = stage.engine.metrics.pullsOut
    stage.run(for: .seconds(10))
    #expect(stage.engine.metrics.pullsOut == count)
  }

  @Test func `a shared push leaves out a detached member until its notice ends`() {
    var stage = Stage(6)
    var (notice, shared): ([UInt8], [UInt8]) = ([], [])
    Signal.detached(milliseconds: .max).writePush(of: stage.key(3), to: &notice)
    Signal.turn(1).writeSection(of: stage.key(1), to: &shared)
    shared += Self.change(1, of: stage.key(2))
    func receivers(of sections: [UInt8]) -> [Int] {
      stage.forget()
      stage.send(1, .push, Self.push(sections))
      return stage.packets(.push).compactMap(\.member).sorted()
    }
    #expect(receivers(of: notice) == [0, 1, 2, 3, 4, 5])
    #expect(receivers(of: shared) == [0, 1, 2, 4, 5])
    #expect(receivers(of: Self.change(2, of: stage.key(2))) == [0, 1, 2, 3, 4, 5])
    stage.run(for: Duration(DetachedMembers.noticeLifetime) + .seconds(2))
    #expect(receivers(of: shared) == [0, 1, 2, 3, 4, 5])
  }
}
