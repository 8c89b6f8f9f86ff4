import GrapevineCore
import TestSupport
import Testing

/// Tests large entries that are pulled a few pieces at a time.
struct TransferTests {
  private static func write(_ byte: UInt8, size: Int = 20_000, to stage: inout Stage) throws {
    let value = [UInt8](repeating: byte, count: size)
    _ = try stage.engine.update([.set(key: "large", value: value)], now: stage.now)
  }

  /// Pulls the node's own entries with room for two packets, and returns the pieces of the answer.
  private static func pull(
    from offset: Int,
    by member: Int = 0,
    asParcel: Bool = false,
    _ stage: inout Stage
  ) throws
    -> [Piece]
  {
    var bytes: [UInt8] = []
    DigestRange(lower: .lowest, upper: .highest, body: .wanted(count: 2)).write(to: &bytes)
    var terms = PullRequest(sequence: 1, window: 8, isPaced: true, offset: offset)
    terms.wantsParcel = asParcel
    terms.entry.write(to: &bytes)
    DigestEntry(key: stage.engine.ownKey, progress: .none, statusHash: MemberStatus().shortHash)
      .write(to: &bytes)
    stage.forget()
    stage.send(member, .digest, bytes)
    return try stage.packets(.delta, to: member).map(\.bytes).compactMap { packet in
      var reader = WireReader(PacketHeader.size + 1..<packet.count)
      guard case .piece(let piece) = try Section.read(packet.span, &reader).signal else {
        return nil
      }
      return piece
    }
  }

  @Test func `a pull continues an entry where it stopped, also after a new write`() throws {
    var stage = Stage(3)
    try Self.write(1, to: &stage)
    let first = try Self.pull(from: 0, &stage)
    try #require(first.count == 2)
    try Self.write(2, to: &stage)
    let next = try Self.pull(from: first[1].offset, &stage)
    #expect(next.map(\.offset) == [first[1].offset, 2 * first[1].offset])
    #expect(next.allSatisfy { $0.hash == first[0].hash })
    #expect(try Self.pull(from: 65_535, &stage).isEmpty)
    #expect(try #require(Self.pull(from: 0, by: 1, &stage).first).hash != first[0].hash)
  }

  @Test func `an entry is sent in pieces only up to the size limit`() throws {
    var stage = Stage(3)
    try Self.write(1, size: Piece.entrySizeLimit - 16, to: &stage)
    #expect(try !Self.pull(from: 0, &stage).isEmpty)
    try Self.write(1, size: Piece.entrySizeLimit, to: &stage)
    #expect(try Self.pull(from: 0, by: 1, &stage).isEmpty)
  }

  @Test func `a parcel continues at any offset, and waits for memory`() throws {
    var stage = Stage(9)
    try Self.write(1, size: 1 << 20, to: &stage)
    func start(_ offset: Int, by member: Int) throws -> Int? {
      try Self.pull(from: offset, by: member, asParcel: true, &stage).first?.offset
    }
    for member in 0..<8 { #expect(try start(900_001, by: member) == 900_001) }
    #expect(try start(Int(UInt32.max), by: 0) == 0)
    #expect(try start(0, by: 8) == nil)
    stage.run(for: .seconds(3))
    #expect(try start(0, by: 8) == 0)
  }

  @Test(.slow) func `a transfer beyond the limit replaces the oldest, and an idle one ends`() throws
  {
    let limit = Transfers.limit
    var stage = Stage(limit + 1, warmUp: .zero)
    try Self.write(1, size: 5_000, to: &stage)
    for member in 0...limit { _ = try Self.pull(from: 0, by: member, &stage) }
    #expect(try #require(Self.pull(from: 3_000, by: 1, &stage).first).offset > 0)
    #expect(try Self.pull(from: 3_000, by: 0, &stage).first?.offset == 0)
    stage.run(for: .seconds(3))
    #expect(try Self.pull(from: 3_000, by: limit, &stage).first?.offset == 0)
  }
}
