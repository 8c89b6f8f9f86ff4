internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore

// Builds packets and engines for the synthetic members that benchmarks use.
extension Sample {
  /// Returns the index of the member with this endpoint.
  static func index(of endpoint: Endpoint) -> Int {
    Int(UInt32(truncatingIfNeeded: endpoint.low) - 0x7F00_0001)
  }

  static func header(_ kind: PacketKind, from index: Int = 0) -> PacketHeader {
    PacketHeader(kind: kind, label: PacketHeader.hash(label: nil), sender: key(index))
  }

  /// Returns a packet with a header and an empty body.
  static func packet(_ kind: PacketKind, from index: Int = 0) -> [UInt8] {
    var bytes: [UInt8] = []
    header(kind, from: index).write(to: &bytes)
    return bytes
  }

  /// Returns a delta packet that introduces `members` and requires no reply.
  ///
  /// Each member has one entry at `version`, unless `version` is zero.
  static func introduction(
    _ members: some Sequence<Int>,
    status: MemberStatus = MemberStatus(),
    version: Version = 0
  ) -> [UInt8] {
    let sorted = inKeyOrder(members)
    var bytes = packet(.delta, from: sorted[0]) + [0]
    var entries: [UInt8] = []
    if version > 0 { entry(version).write(after: 0, to: &entries) }
    for index in sorted {
      let id = id(index)
      let claim = Section.StatusClaim(status: status, age: 0, endpoint: endpoint(index))
      let head = Section.begin(MemberKey(id), in: &bytes)
      Section.write(identity: id, to: &bytes)
      Section.write(claim, to: &bytes)
      if version > 0 { writeState(entries, base: 0, end: version, to: &bytes) }
      Section.end(head, in: &bytes)
    }
    return bytes
  }

  /// Appends a state field that advances a replica from version `base` to version `end`.
  ///
  /// `entries` must already be encoded.
  static func writeState(_ entries: [UInt8], base: Version, end: Version, to bytes: inout [UInt8]) {
    let mark = Section.beginState(
      isSnapshot: false,
      compacted: 0,
      base: base,
      end: end,
      horizon: end,
      in: &bytes
    )
    bytes.append(contentsOf: entries)
    Section.markComplete(mark, in: &bytes)
    Section.end(mark, in: &bytes)
  }

  /// Returns the engine of member `index`, which already knows all other members.
  ///
  /// Each other member has one entry at `version`, unless `version` is zero.
  static func engine(
    _ index: Int,
    of memberCount: Int,
    _ configuration: GossipConfiguration = GossipConfiguration(),
    version: Version = 0
  ) throws -> Engine {
    var engine = Engine(
      id: id(index),
      endpoint: endpoint(index),
      configuration: configuration,
      seed: UInt64(index + 1),
      now: startTime
    )
    let others = (0..<memberCount).lazy.filter { $0 != index }
    if memberCount > 1 {
      let packet = introduction(others, version: version)
      engine.receiveFromPeer(packet, at: endpoint(index == 0 ? 1 : 0), now: startTime)
    }
    var bytes: [UInt8] = []
    _ = drain(&engine, into: &bytes)
    guard engine.memberCount == memberCount else {
      throw CommandError("an engine knows \(engine.memberCount) of \(memberCount) members")
    }
    return engine
  }

  /// Drains an engine's packets and events, and acknowledges its pings.
  static func answerPings(of engine: inout Engine, now: Instant, _ bytes: inout [UInt8]) throws {
    while let target = engine.nextDatagram(into: &bytes) {
      defer { bytes.removeAll(keepingCapacity: true) }
      guard bytes[3] == PacketKind.ping.rawValue else { continue }
      var reader = WireReader(PacketHeader.size..<bytes.count)
      var answer = packet(.ack, from: index(of: target))
      try Ping.read(bytes.span, &reader).writeHeader(to: &answer)
      engine.receive(answer.span, from: target, now: now)
    }
    while engine.nextEvent() != nil {}
  }

  /// Discards an engine's packets and events, and returns the number of packets.
  static func drain(_ engine: inout Engine, into bytes: inout [UInt8]) -> Int {
    var count = 0
    bytes.removeAll(keepingCapacity: true)
    while engine.nextDatagram(into: &bytes) != nil {
      count += 1
      bytes.removeAll(keepingCapacity: true)
    }
    while engine.nextEvent() != nil {}
    return count
  }
}

extension Engine {
  /// Receives a packet whose sender is a member, or the first to introduce itself.
  mutating func receiveFromPeer(_ packet: [UInt8], at source: Endpoint, now: Instant) {
    if memberCount == 1, let sender = PacketHeader.sender(of: packet.span) {
      _ = review(Introduction(flags: .vouches), of: sender, at: source)
    }
    receive(packet.span, from: source, now: now)
  }
}
