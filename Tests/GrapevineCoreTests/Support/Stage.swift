import GrapevineCore

/// One real engine with scripted members and a manual clock.
///
/// The test decides which members send heartbeats, answer pings or stay silent.
struct Stage {
  struct Packet {
    var at: Instant
    /// The receiving member, or nil for any other address.
    var member: Int?
    var kind: PacketKind?
    var bytes: [UInt8]
  }

  static let interval = TimeAmount.milliseconds(500)

  var engine: Engine
  var now = Engine.start
  var members: [FakePeer] = []
  /// Members that send no heartbeats.
  var silent: Set<Int> = []
  /// Members that answer no pings.
  var deaf: Set<Int> = []
  /// Members that answer streams.
  var streaming: Set<Int> = []
  /// Members whose port refuses connections.
  var refusing: Set<Int> = []
  /// For each member, the relays that can reach it.
  var relays: [Int: Set<Int>] = [:]
  /// The delay before a ping is acknowledged, in nanoseconds.
  var answerDelay = TimeAmount.zero
  private var delayedAnswers: [(at: Instant, bytes: [UInt8], source: Endpoint)] = []
  private(set) var packets: [Packet] = []
  private(set) var opened: [(at: Instant, member: Int?)] = []
  private(set) var events: [(at: Instant, event: EngineEvent)] = []
  /// When each member last sent the node a packet.
  private(set) var heardAt: [Instant] = []
  private var beatsAt: [Instant] = []
  /// The time between two heartbeats of a member.
  private let gap: TimeAmount
  /// When the node's last round began.
  private var roundAt = Engine.start

  /// A configuration in which the node observes up to eight members, without fast detection.
  static var wide: GossipConfiguration {
    var configuration = GossipConfiguration()
    configuration.observerCount = 8
    configuration.fastDetection = false
    return configuration
  }

  /// Creates a node and `count` members in sync with it, and runs until it has learned their
  /// heartbeat timing.
  ///
  /// Each member sends a heartbeat every `pace` intervals.
  init(
    _ count: Int,
    _ configuration: GossipConfiguration = Self.wide,
    pace: Int = 1,
    warmUp: Duration = .seconds(8)
  ) {
    gap = pace * Self.interval
    engine = Engine.alone("node", configuration)
    for index in 0..<count {
      let stranger = FakePeer(id: MemberID(name: "member-\(index)", generation: 1))
      members.append(stranger)
      let section = Self.section(of: stranger.id, index, MemberStatus())
      engine.hear(
        stranger.packet(.delta, [0] + section),
        from: Self.endpoint(index),
        now: now
      )
      heardAt.append(now)
      beatsAt.append(now.advanced(by: index * .milliseconds(7) + .milliseconds(3)))
    }
    collect()
    run(for: warmUp)
    forget()
  }

  static func endpoint(_ index: Int) -> Endpoint {
    Endpoint(ipv4: 0x0C00_0001 + UInt32(index), port: 9_000)
  }

  static func section(
    of id: MemberID,
    _ index: Int,
    _ status: MemberStatus,
    age: UInt64 = 0
  ) -> [UInt8] {
    var bytes: [UInt8] = []
    let head = Section.begin(MemberKey(id), in: &bytes)
    Section.write(identity: id, to: &bytes)
    Section.write(
      Section.StatusClaim(status: status, age: age, endpoint: endpoint(index)),
      to: &bytes
    )
    Section.end(head, in: &bytes)
    return bytes
  }

  func key(_ index: Int) -> MemberKey { MemberKey(members[index].id) }

  /// Clears the recorded packets, streams and events.
  mutating func forget() {
    packets = []
    opened = []
    events = []
  }

  // MARK: Time

  mutating func run(for duration: Duration) { run(until: now + duration) }

  mutating func run(until end: Instant) {
    while true {
      let beat = beatsAt.indices.filter { !silent.contains($0) }.map { beatsAt[$0] }.min() ?? .never
      let next = min(engine.nextDeadline, beat, delayedAnswers.first?.at ?? .never)
      guard next <= end else { break }
      now = max(now, next)
      for index in members.indices where beatsAt[index] <= now {
        beatsAt[index] = beatsAt[index].advanced(by: gap)
        if !silent.contains(index) { self.beat(index) }
      }
      while let answer = delayedAnswers.first, answer.at <= now {
        delayedAnswers.removeFirst()
        engine.hear(answer.bytes, from: answer.source, now: now)
      }
      engine.advance(to: now)
      precondition(engine.nextDeadline > now, "a deadline in the past")
      collect()
    }
    now = end
    for index in members.indices {
      while beatsAt[index] <= now { beatsAt[index] = beatsAt[index].advanced(by: gap) }
    }
  }

  /// Advances the clock without running the engine, as if its process were paused.
  mutating func pause(for duration: Duration) {
    now = now + duration
    for index in members.indices {
      while beatsAt[index] <= now { beatsAt[index] = beatsAt[index].advanced(by: gap) }
    }
    engine.advance(to: now)
    collect()
  }

  /// Delays the node's next round by more than a quarter of an interval, but too little to count as
  /// a pause.
  mutating func runLate() {
    while now > roundAt.advanced(by: Self.interval * 9 / 10 - .milliseconds(1)) {
      run(for: .milliseconds(1))
    }
    run(until: roundAt.advanced(by: Self.interval * 9 / 10 - .milliseconds(1)))
    pause(for: .milliseconds(230))
  }

  // MARK: Input

  /// Delivers a packet from a non-member.
  mutating func hear(_ packet: [UInt8]) {
    engine.hear(packet, from: FakePeer.endpoint, now: now)
    collect()
  }

  private mutating func beat(_ index: Int) {
    var body: [UInt8] = []
    Heartbeat(
      fingerprint: engine.fingerprint,
      memberCount: engine.memberCount,
      isScheduled: true
    ).write(to: &body)
    send(index, .heartbeat, body)
  }

  mutating func send(_ index: Int, _ kind: PacketKind, _ body: [UInt8]) {
    let packet = members[index].packet(kind, body)
    heardAt[index] = now
    engine.hear(packet, from: Self.endpoint(index), now: now)
    collect()
  }

  /// Stops a member's heartbeats and its replies to pings.
  mutating func mute(_ index: Int) {
    silent.insert(index)
    deaf.insert(index)
  }

  mutating func unmute(_ index: Int) {
    silent.remove(index)
    deaf.remove(index)
  }

  /// Runs until the node suspects a member, and returns how long the member had been silent.
  mutating func silenceUntilSuspected(_ index: Int, atMost duration: Duration = .seconds(15))
    -> TimeAmount?
  {
    forget()
    let end = now + duration
    while claims(to: index).isEmpty, now < end { run(for: .milliseconds(1)) }
    return claims(to: index).first.map { $0.at.since(heardAt[index]) }
  }

  /// Delivers a push from `sender` with another member's status.
  mutating func push(_ sender: Int, about index: Int, _ status: MemberStatus) {
    var body: [UInt8] = []
    PushHeader(hops: 1, arc: Arc(lower: key(sender), upper: key(sender))).write(to: &body)
    send(sender, .push, body + Self.section(of: members[index].id, index, status))
  }

  /// Delivers a delta from `sender` with another member's status.
  mutating func sendDelta(_ sender: Int, about index: Int, _ status: MemberStatus) {
    send(sender, .delta, [0] + Self.section(of: members[index].id, index, status))
  }

  // MARK: Output

  private mutating func collect() {
    var isBusy = true
    while isBusy {
      isBusy = false
      var bytes: [UInt8] = []
      while let target = engine.nextDatagram(into: &bytes) {
        isBusy = true
        handlePacket(bytes, to: target)
        bytes = []
      }
      while let action = engine.nextStreamAction() {
        isBusy = true
        if case .open(let stream, let target) = action { handleStream(stream, to: target) }
      }
      while let event = engine.nextEvent() { events.append((now, event)) }
    }
    engine.checkInvariants()
  }

  private mutating func handlePacket(_ bytes: [UInt8], to target: Endpoint) {
    let member = members.indices.first { Self.endpoint($0) == target }
    let kind = PacketKind(rawValue: bytes[3])
    packets.append(Packet(at: now, member: member, kind: kind, bytes: bytes))
    if kind == .heartbeat, bytes[PacketHeader.size] == Heartbeat.scheduledFlag { roundAt = now }
    guard let member, kind == .ping || kind == .pingRequest else { return }
    var reader = WireReader(PacketHeader.size..<bytes.count)
    guard let ping = try? Ping.read(bytes.span, &reader) else { return }
    var isAnswered = !deaf.contains(member)
    if kind == .pingRequest {
      let meant = members.indices.first { key($0) == ping.target }
      isAnswered = meant.map { relays[$0]?.contains(member) ?? false } ?? false
    }
    guard isAnswered else { return }
    var body: [UInt8] = []
    Ping(sequence: ping.sequence, target: ping.target).writeHeader(to: &body)
    let packet = members[member].packet(.ack, body)
    guard answerDelay == .zero else {
      return delayedAnswers.append((now.advanced(by: answerDelay), packet, target))
    }
    engine.hear(packet, from: target, now: now)
  }

  private mutating func handleStream(_ stream: StreamID, to target: Endpoint) {
    let member = members.indices.first { Self.endpoint($0) == target }
    opened.append((now, member))
    if let member, refusing.contains(member) { engine.streamClosed(stream, .refused, now: now) }
    guard let member, streaming.contains(member) else { return }
    engine.streamOpened(stream, now: now)
    let answer = members[member].hello(.ping)
    engine.streamReceived(stream, answer.span, now: now)
  }

  // MARK: Recorded output

  func packets(_ kind: PacketKind, to member: Int? = nil) -> [Packet] {
    packets.filter { $0.kind == kind && (member == nil || $0.member == member) }
  }

  /// Returns the pings that told `member` it is suspected or down.
  func claims(to member: Int) -> [Packet] {
    packets(.ping, to: member).filter { $0.bytes.count > PacketHeader.size + 12 }
  }

  func time(of event: Event) -> Instant? {
    events.first { $0.event == .member(event) }?.at
  }

  func count(of event: EngineEvent) -> Int { events.count { $0.event == event } }

  var pauseCount: Int {
    events.count { if case .wasPaused = $0.event { true } else { false } }
  }

  func isDown(_ index: Int) -> Bool? {
    engine.member(named: members[index].id.name, now: now)?.isDown
  }
}
