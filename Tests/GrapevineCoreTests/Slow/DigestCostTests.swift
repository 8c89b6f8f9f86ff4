import TestSupport
import GrapevineCore
import Testing

/// Tests the cost and content of a response to a digest when the peer lacks far more than fits.
@Suite(.timeLimit(.minutes(1))) struct DigestCostTests {
  private let stranger = FakePeer()

  /// Creates a node that knows the fake peer and `count` other members, optionally with entries.
  private func engine(
    knowing count: Int,
    valueSize: Int? = nil,
    entryCount: Version = 1
  ) -> Engine {
    var engine = Engine.alone()
    engine.hear(stranger.packet(.delta, [0] + stranger.section()))
    for index in 0..<count {
      let id = MemberID(name: "member-\(index)", generation: 1)
      engine.hear(stranger.packet(.delta, [0] + FakePeer.section(of: id)))
      guard let valueSize else { continue }
      let value = String(repeating: "v", count: valueSize)
      let entries = (1...entryCount).map { Samples.entry("key-\($0)", value, at: $0) }
      let section = HandMadeSection(end: entryCount, entries: entries)
      engine.hear(stranger.packet(.delta, [0] + section.bytes(MemberKey(id))))
    }
    _ = engine.packets()
    return engine
  }

  /// A digest from a peer that knows no members.
  private var nobody: [UInt8] {
    var body: [UInt8] = []
    DigestRange(lower: .lowest, upper: .highest, body: .entries(count: 0)).write(to: &body)
    return stranger.packet(.digest, body)
  }

  private func answer(_ engine: inout Engine) throws -> (size: Int, deltas: [[UInt8]]) {
    let size = try Allocations.count { engine.hear(nobody) }.size
    let packets = engine.packets().filter { $0[3] == PacketKind.delta.rawValue }
    return (size, packets)
  }

  private func flags(_ packets: [[UInt8]]) -> [Delta.Flags] {
    packets.map { Delta.Flags(rawValue: $0[PacketHeader.size]) }
  }

  @Test
  func `answering an empty digest costs about the same for 400 and 8,000 members`()
    throws
  {
    var small = engine(knowing: 400)
    var large = engine(knowing: 8_000)
    _ = try answer(&small)
    _ = try answer(&large)
    let first = try answer(&small)
    let second = try answer(&large)
    for packet in second.deltas { #expect((1_132...1_232).contains(packet.count)) }
    let expected = [Delta.Flags](repeating: [], count: 6) + [[.final, .more]]
    #expect(flags(first.deltas) == expected && flags(second.deltas) == expected)
    // Each examined member takes memory, so examining all would take twenty times as much.
    #expect(second.size < 3 * first.size, "\(second.size), \(first.size)")
  }

  @Test func `the size of the missing state is extrapolated from the members examined`() throws {
    // At most 339 members are examined; a stream is used from 32,768 bytes of state.
    var few = engine(knowing: 400, valueSize: 30)
    #expect(try flags(answer(&few).deltas).last == [.final, .more])
    var many = engine(knowing: 2_000, valueSize: 30)
    #expect(try flags(answer(&many).deltas) == [[.final, .more, .stream]])
    var bare = engine(knowing: 2_000)
    #expect(try flags(answer(&bare).deltas).last == [.final, .more])
  }

  @Test func `a node whose streams all fail learns a thousand members by packets`() {
    var pump = Pump()
    pump.isStreamLost = { _, _ in true }
    let old = pump.add("old")
    let new = pump.add("new")
    for index in 0..<1_000 {
      let id = MemberID(name: "member-\(index)", generation: 1)
      pump.engines[old].hear(stranger.packet(.delta, [0] + FakePeer.section(of: id)), now: pump.now)
    }
    pump.settle()
    pump.engines[new].hear(
      stranger.packet(
        .delta,
        [0] + FakePeer.section(of: pump.engines[old].localID, at: pump.engines[old].localEndpoint)
      ),
      now: pump.now
    )
    pump.run(for: .seconds(2))
    #expect(pump.engines[new].memberCount > 1_000)
  }

  @Test func `a response full of new members still updates the members that the peer knows`() throws
  {
    // Other members fit only in part, and their remainder must not count as an update of a known
    // member.
    var engine = engine(knowing: 200, valueSize: 40, entryCount: 3)
    let known = MemberID(name: "member-7", generation: 1)
    // The peer knows only this member, and lacks its entries.
    let status = try #require(engine.status(of: MemberKey(known)))
    var body: [UInt8] = []
    DigestRange(lower: .lowest, upper: .highest, body: .entries(count: 1)).write(to: &body)
    DigestEntry(key: MemberKey(known), progress: .none, statusHash: status.shortHash)
      .write(to: &body)
    engine.hear(stranger.packet(.digest, body))
    let deltas = engine.packets().filter { $0[3] == PacketKind.delta.rawValue }
    #expect(deltas.count == 7)
    let keys = try deltas.map { packet in
      var reader = WireReader(PacketHeader.size + 1..<packet.count)
      var keys: [MemberKey] = []
      while !reader.isAtEnd { keys.append(try Section.read(packet.span, &reader).key) }
      return keys
    }
    #expect(keys.first?.contains(MemberKey(known)) == true)
  }

  @Test func `repeated suspicions of many members cause one ping each, a few at a time`() {
    var engine = engine(knowing: 20)
    let ids = (0..<6).map { MemberID(name: "member-\($0)", generation: 1) }
    var body: [UInt8] = [0]
    for incarnation in 1...4 as ClosedRange<UInt64> {
      let status = MemberStatus(incarnation: incarnation, suspectedBy: [MemberKey(rawValue: 1)])
      for id in ids { body += FakePeer.section(of: id, status) }
    }
    engine.hear(stranger.packet(.delta, body))
    #expect(engine.suspectedCount == 6 && engine.metrics.pingsOut == 0)
    var asked: [Int] = []
    while engine.nextDeadline < Engine.start + .milliseconds(350) {
      engine.advance(to: engine.nextDeadline)
      asked.append(
        engine.packets().count {
          $0[3] == PacketKind.ping.rawValue && $0.count > PacketHeader.size + 12
        }
      )
    }
    #expect(
      asked.filter { $0 > 0 } == [SuspicionList.pingBatchLimit, 6 - SuspicionList.pingBatchLimit]
    )
  }
}
