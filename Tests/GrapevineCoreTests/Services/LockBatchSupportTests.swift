import GrapevineCore
import Testing

/// Tests lock requests in batches, and the fallback to single requests.
struct LockBatchSupportTests {
  private let locks = (1...200).map { LockID(rawValue: $0) }

  private func makeStage() -> Stage {
    var configuration = Stage.wide
    configuration.lockGrace = .milliseconds(1)
    return Stage(1, configuration)
  }

  @Test func `a member gets many lock requests in a few packets`() throws {
    var stage = makeStage()
    for lock in locks { stage.engine.claimLock(lock, now: stage.now) }
    let requests = try stage.agree(for: .seconds(2))
    #expect(locks.allSatisfy { stage.engine.lockEpoch(of: $0) != nil })
    #expect(requests.count == 4)
  }

  @Test func `a member whose batches go unanswered gets single requests`() throws {
    var stage = makeStage()
    for lock in locks { stage.engine.claimLock(lock, now: stage.now) }
    try stage.agree(for: .seconds(2), losesBatches: true)
    #expect(locks.allSatisfy { stage.engine.lockEpoch(of: $0) != nil })
  }

  @Test func `a node that is still joining neither grants nor refuses a claim`() throws {
    var engine = Engine.alone("node", GossipConfiguration())
    let claim = LockRequest(id: locks[0], epoch: 1, isHeld: false)
    var body: [UInt8] = []
    Inquiry.write(Inquiry.Request.locks(LockBatch(pauseLimit: 0, items: [claim])), 1, to: &body)
    let packet = FakePeer(id: MemberID(name: "seed", generation: 1)).packet(.request, body)
    engine.receive(packet.span, from: Stage.endpoint(0), now: .zero)
    var bytes: [UInt8] = []
    _ = engine.nextDatagram(into: &bytes)
    var reader = WireReader(PacketHeader.size..<bytes.count)
    let (_, reply) = try Inquiry.readReply(bytes.span, &reader)
    #expect(reply == .locks(LockBatch(pauseLimit: 1_000, items: [])))
  }

  @Test func `a claim waits for a while after a non-member reports that it holds the lock`() throws
  {
    var stage = makeStage()
    var body: [UInt8] = []
    Inquiry.write(.lock(LockRequest(id: locks[0], epoch: 1, isHeld: true)), 1, to: &body)
    let packet = FakePeer(id: MemberID(name: "holder", generation: 1)).packet(.request, body)
    stage.engine.receive(packet.span, from: Stage.endpoint(9), now: stage.now)
    for lock in locks.prefix(2) { stage.engine.claimLock(lock, now: stage.now) }
    try stage.agree(for: .milliseconds(900))
    #expect(locks.prefix(2).filter { stage.engine.lockEpoch(of: $0) != nil } == [locks[1]])
    try stage.agree(for: .milliseconds(200))
    #expect(stage.engine.lockEpoch(of: locks[0]) != nil)
  }

  @Test func `a holder gives up its lock only when a batch reports a higher epoch`() throws {
    var stage = makeStage()
    stage.engine.claimLock(locks[0], now: stage.now)
    try stage.agree(for: .seconds(1), losesBatches: true)
    var body: [UInt8] = []
    Ping(sequence: 1, target: stage.engine.ownKey).writeHeader(to: &body)
    let head = Section.begin(stage.engine.ownKey, in: &body)
    let status = MemberStatus(state: .down)
    Section.write(.init(status: status, age: 0, endpoint: stage.engine.localEndpoint), to: &body)
    Section.end(head, in: &body)
    stage.send(0, .ping, body)
    for losesBatches in [true, false] {
      try stage.agree(for: .seconds(2), losesBatches: losesBatches) {
        LockReply(id: $0.id, epoch: $0.epoch + 1, answer: .outbid)
      }
      #expect((stage.engine.lockEpoch(of: locks[0]) != nil) == losesBatches)
    }
  }
}

extension Stage {
  /// Has the only member answer the node's requests for a while, and returns the requests.
  @discardableResult
  fileprivate mutating func agree(
    for duration: Duration,
    losesBatches: Bool = false,
    answer: (LockRequest) -> LockReply = { LockReply(id: $0.id, epoch: $0.epoch, answer: .free) }
  ) throws -> [Inquiry.Request] {
    var requests: [Inquiry.Request] = []
    let end = now + duration
    while now < end {
      run(for: .milliseconds(5))
      let sent = packets(.request, to: 0)
      forget()
      for packet in sent {
        var reader = WireReader(PacketHeader.size..<packet.bytes.count)
        let (sequence, request) = try Inquiry.readRequest(packet.bytes.span, &reader)
        requests.append(request)
        var body: [UInt8] = []
        switch request {
        case .lock(let lock): Inquiry.write(.lock(answer(lock)), sequence, to: &body)
        case .version: Inquiry.write(.version(0), sequence, to: &body)
        case .locks(let batch) where !losesBatches:
          let replies = LockBatch(pauseLimit: 1_000, items: batch.items.map(answer))
          Inquiry.write(.locks(replies), sequence, to: &body)
        case .locks, .lease, .echo, .report, .relayed: continue
        }
        send(0, .reply, body)
      }
    }
    return requests
  }
}
