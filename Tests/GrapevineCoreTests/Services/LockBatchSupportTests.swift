import GrapevineCore
import Testing

/// Tests lock requests to members that may or may not support batches.
struct LockBatchSupportTests {
  private let locks = (1...200).map { LockID(rawValue: $0) }
  private let scope = LockScope(prefix: "ring")

  private func makeStage() -> Stage {
    var configuration = Stage.wide
    configuration.lockGrace = .milliseconds(1)
    return Stage(1, configuration)
  }

  @Test func `a member that supports batches gets many lock requests in a few packets`() throws {
    var stage = makeStage()
    for lock in locks { stage.engine.claimLock(lock, now: stage.now) }
    let requests = try stage.agree(for: .seconds(2), knowsBatches: true)
    #expect(locks.allSatisfy { stage.engine.lockEpoch(of: $0) != nil })
    #expect(requests.count == 4)
  }

  @Test func `a member of an older release gets single requests, and soon no more batches`() throws
  {
    var stage = makeStage()
    for lock in locks {
      stage.engine.claimLock(lock, now: stage.now)
      if lock.rawValue < 10 { try stage.agree(for: .milliseconds(150), knowsBatches: false) }
    }
    let requests = try stage.agree(for: .seconds(2), knowsBatches: false)
    #expect(locks.allSatisfy { stage.engine.lockEpoch(of: $0) != nil })
    #expect(requests.allSatisfy { if case .lock = $0 { true } else { false } })
  }

  @Test(arguments: [true, false])
  func `a ring announces incremental changes unless a member runs an older release`(isCurrent: Bool)
    throws
  {
    var stage = makeStage()
    try stage.engine.joinRing(scope, announcing: [], now: stage.now)
    try stage.agree(for: .seconds(2), knowsBatches: isCurrent)
    #expect(stage.engine.snapshot(of: scope, now: stage.now).acceptsChanges == isCurrent)
    #expect(try stage.agree(for: .seconds(10), knowsBatches: isCurrent) == [])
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
    try stage.agree(for: .milliseconds(900), knowsBatches: true)
    #expect(locks.prefix(2).filter { stage.engine.lockEpoch(of: $0) != nil } == [locks[1]])
    try stage.agree(for: .milliseconds(200), knowsBatches: true)
    #expect(stage.engine.lockEpoch(of: locks[0]) != nil)
  }

  @Test func `a holder gives up its lock if a member of an older release has a higher epoch`()
    throws
  {
    var stage = makeStage()
    stage.engine.claimLock(locks[0], now: stage.now)
    try stage.agree(for: .seconds(1), knowsBatches: false)
    var body: [UInt8] = []
    Ping(sequence: 1, target: stage.engine.ownKey).writeHeader(to: &body)
    let head = Section.begin(stage.engine.ownKey, in: &body)
    let status = MemberStatus(state: .down)
    Section.write(.init(status: status, age: 0, endpoint: stage.engine.localEndpoint), to: &body)
    Section.end(head, in: &body)
    stage.send(0, .ping, body)
    #expect(stage.engine.lockEpoch(of: locks[0]) != nil)
    try stage.agree(for: .seconds(2), knowsBatches: false) {
      LockReply(id: $0.id, epoch: $0.epoch + 1, answer: .outbid)
    }
    #expect(stage.engine.lockEpoch(of: locks[0]) == nil)
  }
}

extension Stage {
  /// Has the only member answer the node's requests for a while, and returns the requests.
  @discardableResult
  fileprivate mutating func agree(
    for duration: Duration,
    knowsBatches: Bool,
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
        case .locks(let batch) where knowsBatches:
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
