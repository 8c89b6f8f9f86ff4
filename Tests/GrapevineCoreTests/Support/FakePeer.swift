import GrapevineCore

/// A fake peer that builds arbitrary packets and frames for an engine.
struct FakePeer {
  static let endpoint = Endpoint(ipv4: 0x0C00_0001, port: 9_000)

  var id = MemberID(name: "stranger", generation: 1)
  var label: String?

  /// A section about this peer itself.
  func section(_ status: MemberStatus = MemberStatus()) -> [UInt8] {
    Self.section(of: id, status)
  }

  /// A section with a member's identity and status.
  static func section(
    of id: MemberID,
    _ status: MemberStatus = MemberStatus(),
    age: UInt64 = 0,
    at endpoint: Endpoint = Self.endpoint,
    introduction: Introduction? = nil
  ) -> [UInt8] {
    var bytes: [UInt8] = []
    let head = Section.begin(MemberKey(id), in: &bytes)
    Section.write(identity: id, to: &bytes)
    Section.write(
      Section.StatusClaim(status: status, age: age, endpoint: endpoint),
      to: &bytes
    )
    introduction?.write(to: &bytes)
    Section.end(head, in: &bytes)
    return bytes
  }

  func packet(_ kind: PacketKind, _ body: [UInt8]) -> [UInt8] {
    let header = PacketHeader(
      kind: kind,
      label: PacketHeader.hash(label: label),
      sender: MemberKey(id)
    )
    var bytes: [UInt8] = []
    header.write(to: &bytes)
    return bytes + body
  }

  func frame(_ kind: FrameKind, _ payload: [UInt8] = []) -> [UInt8] {
    var bytes = [kind.rawValue]
    bytes.appendFixed(UInt64(payload.count), size: 3)
    return bytes + payload
  }

  func hello(
    _ purpose: StreamPurpose = .sync,
    introduction: Introduction? = Introduction(flags: .vouches)
  ) -> [UInt8] {
    var payload: [UInt8] = []
    Hello(label: PacketHeader.hash(label: label), purpose: purpose, instance: 77)
      .write(to: &payload)
    return frame(.hello, payload + Self.section(of: id, introduction: introduction))
  }

  func digest(
    from lower: MemberKey = .lowest,
    through upper: MemberKey = .highest
  ) -> [UInt8] {
    var payload: [UInt8] = []
    DigestRange(lower: lower, upper: upper, body: .entries(count: 0)).write(to: &payload)
    return frame(.digest, payload)
  }
}

extension Engine {
  /// Creates an engine without peers, whose clock starts at a nonzero time.
  static func alone(
    _ name: String = "node",
    _ configuration: GossipConfiguration = .init()
  ) -> Engine {
    Engine(
      id: MemberID(name: name, generation: 1),
      endpoint: Endpoint(ipv4: 0x0A00_0001, port: 7_000),
      configuration: configuration,
      seed: 1,
      now: start
    )
  }

  static var start: Instant { Instant(nanoseconds: 1_000_000_000_000) }

  /// Receives a packet whose sender has already introduced itself.
  mutating func hear(
    _ packet: [UInt8],
    from source: Endpoint = FakePeer.endpoint,
    now: Instant = Self.start
  ) {
    if let sender = PacketHeader.sender(of: packet.span) {
      _ = review(Introduction(flags: .vouches), of: sender, at: source)
    }
    receive(packet.span, from: source, now: now)
  }

  mutating func hear(_ stream: StreamID, _ bytes: [UInt8], now: Instant = Self.start) {
    streamReceived(stream, bytes.span, now: now)
  }

  /// Advances the clock from deadline to deadline, like a driver that is never late.
  mutating func run(until end: Instant) {
    while nextDeadline <= end { advance(to: nextDeadline) }
    advance(to: end)
  }

  /// Drains all outgoing packets.
  mutating func packets() -> [[UInt8]] {
    var packets: [[UInt8]] = []
    var packet: [UInt8] = []
    while nextDatagram(into: &packet) != nil {
      packets.append(packet)
      packet = []
    }
    return packets
  }

  /// Drains all stream actions.
  mutating func streamActions() -> [StreamAction] {
    var actions: [StreamAction] = []
    while let action = nextStreamAction() { actions.append(action) }
    return actions
  }

  mutating func pulledEvents() -> [EngineEvent] {
    var events: [EngineEvent] = []
    while let event = nextEvent() { events.append(event) }
    return events
  }
}
