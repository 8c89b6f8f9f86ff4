import GrapevineCore
import Testing

private let scope: LockScope = LockScope(prefix: "ring")

/// Tests lock requests in batches, to the other member of a ring of two.
struct LockBatchSupportTests {
  private let locks = (1...200).map { LockID(rawValue: $0) }

  private func makeStage() throws -> Stage {
    var configuration = Stage.wide
    configuration.lockGrace = .milliseconds(1)
    var stage = Stage(1, configuration)
    try stage.engine.joinRing(scope, RingTerms(majorityOf: 2), announcing: [], now: stage.now)
    try stage.agree(for: .seconds(5))
    return stage
  }

  @Test func `a member gets many lock requests in a few packets`() throws {
    var stage = try makeStage()
    for lock in locks { stage.engine.claimLock(lock, in: scope.id, now: stage.now) }
    let requests = try stage.agree(for: .seconds(2))
    #expect(locks.allSatisfy { stage.engine.lockEpoch(of: $0) != nil })
    #expect(requests.count { if case .locks = $0 { true } else { false } } == 4)
  }

  @Test func `a member whose batches go unanswered gets single requests`() throws {
    var stage = try makeStage()
    for lock in locks { stage.engine.claimLock(lock, in: scope.id, now: stage.now) }
    try stage.agree(for: .seconds(2), losesBatches: true)
    #expect(locks.allSatisfy { stage.engine.lockEpoch(of: $0) != nil })
  }

  @Test func `a node that is still joining makes a claim wait`() throws {
    var engine = Engine.alone("node", GossipConfiguration())
    let claim = LockRequest(id: locks[0], epoch: 1, isHeld: false)
    var body: [UInt8] = []
    Inquiry.write(Inquiry.Request.locks([claim]), 1, to: &body)
    let packet = FakePeer(id: MemberID(name: "seed", generation: 1)).packet(.request, body)
    engine.hear(packet, from: Stage.endpoint(0), now: .zero)
    var bytes: [UInt8] = []
    _ = engine.nextDatagram(into: &bytes)
    var reader = WireReader(PacketHeader.size..<bytes.count)
    let (_, reply) = try Inquiry.readReply(bytes.span, &reader)
    #expect(reply == .locks([LockReply(id: locks[0], epoch: 1, answer: .wait)]))
  }
}

extension Stage {
  /// Has the only member answer the node's requests for a while, and returns the requests.
  @discardableResult
  fileprivate mutating func agree(
    for duration: Duration,
    losesBatches: Bool = false
  ) throws -> [Inquiry.Request] {
    let answer = { (lock: LockRequest) in LockReply(id: lock.id, epoch: lock.epoch, answer: .free) }
    var requests: [Inquiry.Request] = []
    // The member's own request shows that it is a voter.
    var preVote: [UInt8] = []
    let lease = LeaseRequest(ring: scope.id, size: 2, interval: Self.interval, isPreVote: true)
    Inquiry.write(Inquiry.Request.lease(lease), 1, to: &preVote)
    let end = now + duration
    while now < end {
      send(0, .request, preVote)
      run(for: .milliseconds(5))
      let sent = packets(.request, to: 0)
      forget()
      for packet in sent {
        var reader = WireReader(PacketHeader.size..<packet.bytes.count)
        let (sequence, request) = try Inquiry.readRequest(packet.bytes.span, &reader)
        requests.append(request)
        var body: [UInt8] = []
        switch request {
        case .lease(let lease):
          Inquiry.write(.lease(LeaseReply(ring: lease.ring, askers: [])), sequence, to: &body)
        case .version: Inquiry.write(.version(0), sequence, to: &body)
        case .locks(let batch) where !losesBatches || batch.count == 1:
          Inquiry.write(.locks(batch.map(answer)), sequence, to: &body)
        case .locks, .vote, .echo, .report, .relayed: continue
        }
        send(0, .reply, body)
      }
    }
    return requests
  }
}
