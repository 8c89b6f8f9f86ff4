import GrapevineCore
import TestSupport
import Testing

/// A node in a ring with a majority of three, whose two other members are scripted.
private struct Ring {
  static let scope: LockScope = LockScope(prefix: "ring")
  static let lock: LockID = LockID(rawValue: 1)

  var stage: Stage = Stage(2)
  /// The members that vote immediately.
  var voters: Set<Int> = [0]
  /// The members that agree to claims.
  var agreeing: Set<Int> = [0, 1]
  var listed: [MemberKey] = []
  /// The sequence number and the start of the latest round.
  private(set) var round: (sequence: SequenceNumber, at: Instant) = (0, .zero)
  private(set) var claimedEpochs: Set<LockEpoch> = []

  /// Joins the ring, and runs for `age` milliseconds.
  init(age: Int = 5_200) throws {
    Mutation.enableFromEnvironment()
    try stage.engine.joinRing(Self.scope, RingTerms(majorityOf: 3), announcing: [], now: stage.now)
    try run(for: age)
  }

  var leaseEnd: Instant? { stage.engine.leaseTerm(in: Self.scope.id)?.upperBound }
  var epoch: LockEpoch? { stage.engine.lockEpoch(of: Self.lock) }

  mutating func claim() { stage.engine.claimLock(Self.lock, in: Self.scope.id, now: stage.now) }

  mutating func vote(_ sequence: SequenceNumber, by member: Int = 0) {
    reply(.lease(LeaseReply(ring: Self.scope.id, askers: listed)), sequence, by: member)
  }

  /// Asks the node for its vote, and returns whether it gives one.
  mutating func getsVote() throws -> Bool {
    let request = LeaseRequest(
      ring: Self.scope.id,
      size: 3,
      interval: Stage.interval,
      isPreVote: false
    )
    guard case .lease(let reply) = try stage.ask(0, .lease(request)) else {
      throw MalformedDatagram.malformed
    }
    return reply.askers != nil
  }

  /// Runs until a round has begun that no member answers.
  mutating func openRound() throws {
    let previous = round.sequence
    voters = []
    for _ in 0..<100 where round.sequence == previous { try run(for: 10) }
  }

  mutating func run(for milliseconds: Int) throws {
    for _ in 0..<milliseconds / 10 {
      var probe: [UInt8] = []
      let request = LeaseRequest(
        ring: Self.scope.id,
        size: 3,
        interval: Stage.interval,
        isPreVote: true
      )
      Inquiry.write(.lease(request), 1, to: &probe)
      for member in 0...1 { stage.send(member, .request, probe) }
      stage.run(for: .milliseconds(10))
      let packets = stage.packets(.request)
      stage.forget()
      for packet in packets { try answer(packet) }
    }
  }

  private mutating func answer(_ packet: Stage.Packet) throws {
    var reader = WireReader(PacketHeader.size..<packet.bytes.count)
    let (sequence, request) = try Inquiry.readRequest(packet.bytes.span, &reader)
    let member = try #require(packet.member)
    if case .lease = request {
      if sequence != round.sequence { round = (sequence, packet.at) }
      if voters.contains(member) { vote(sequence, by: member) }
    } else if case .locks(let batch) = request, agreeing.contains(member) {
      claimedEpochs.formUnion(batch.map(\.epoch))
      let items = batch.map { LockReply(id: $0.id, epoch: $0.epoch, answer: .free) }
      reply(.locks(items), sequence, by: member)
    }
  }

  private mutating func reply(_ reply: Inquiry.Reply, _ sequence: SequenceNumber, by member: Int) {
    var body: [UInt8] = []
    Inquiry.write(reply, sequence, to: &body)
    stage.send(member, .reply, body)
  }
}

/// Tests the rules of leases that matter only in rare orders of events.
struct LeaseTests {
  @Test func `a new member abstains until its predecessor's votes have expired`() throws {
    var ring = try Ring(age: 2_990)
    #expect(try !ring.getsVote())
    try ring.run(for: 10)
    #expect(try ring.getsVote())
  }

  @Test func `a leaving member abstains`() throws {
    var ring = try Ring()
    #expect(try ring.getsVote())
    _ = try ring.stage.engine.beginLeaving(now: ring.stage.now)
    #expect(try !ring.getsVote())
  }

  @Test func `a lease counts from the start of its round`() throws {
    var ring = try Ring()
    try ring.openRound()
    try ring.run(for: 400)
    ring.vote(ring.round.sequence)
    #expect(ring.leaseEnd == ring.round.at + .seconds(2))
  }

  @Test func `a vote that takes longer than an interval doesn't count`() throws {
    var ring = try Ring()
    try ring.openRound()
    let (sequence, end) = (ring.round.sequence, try #require(ring.leaseEnd))
    try ring.run(for: 510)
    ring.vote(sequence)
    #expect(ring.leaseEnd == end)
  }

  @Test func `a claim needs a round that began after it`() throws {
    var ring = try Ring()
    try ring.openRound()
    ring.claim()
    ring.vote(ring.round.sequence)
    try ring.run(for: 100)
    #expect(ring.epoch == nil)
    ring.vote(ring.round.sequence)
    #expect(ring.epoch != nil)
  }

  @Test func `a claim isn't sent before the node has a lease`() throws {
    var ring = try Ring()
    ring.voters = []
    try ring.run(for: 2_100)
    ring.claim()
    try ring.run(for: 1_000)
    #expect(ring.claimedEpochs.isEmpty)
    ring.voters = [1]
    try ring.run(for: 600)
    #expect(ring.epoch != nil)
  }

  @Test(arguments: [0, 1])
  func `a claim skips a silent member, unless it has voted`(silent: Int) throws {
    var ring = try Ring()
    ring.agreeing.remove(silent)
    ring.claim()
    try ring.run(for: 2_000)
    #expect((ring.epoch == nil) == ring.voters.contains(silent))
  }

  @Test func `a claim waits for an unknown member's lease, and then takes a new epoch`() throws {
    var ring = try Ring()
    ring.listed = [MemberKey(rawValue: 9)]
    ring.claim()
    try ring.run(for: 2_000)
    let first = try #require(ring.claimedEpochs.max())
    #expect(ring.epoch == nil)
    ring.listed = []
    try ring.run(for: 600)
    #expect(ring.epoch ?? 0 > first)
  }

  @Test func `a new lease doesn't bring back the locks of an expired one`() throws {
    var ring = try Ring()
    ring.claim()
    try ring.run(for: 100)
    #expect(ring.epoch != nil)
    ring.voters = []
    try ring.run(for: 2_100)
    ring.voters = [0]
    try ring.run(for: 600)
    #expect(ring.leaseEnd != nil && ring.epoch == nil)
  }

  @Test(arguments: [0, 1]) func `a vote lists a limited number of members`(excess: Int) {
    let askers = (0..<LeaseReply.askerLimit + excess).map { MemberKey(rawValue: UInt64($0)) }
    let reply = Inquiry.Reply.lease(LeaseReply(ring: 1, askers: askers))
    var bytes: [UInt8] = []
    Inquiry.write(reply, 1, to: &bytes)
    var reader = WireReader(0..<bytes.count)
    let decoded = try? Inquiry.readReply(bytes.span, &reader).reply
    #expect(decoded == (excess == 0 ? reply : nil))
  }
}
