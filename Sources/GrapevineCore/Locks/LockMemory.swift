/// What a node remembers of each lock: the epochs that it promised, and those that were granted.
struct LockMemory: Sendable {
  private typealias Promise = (epoch: LockEpoch, owner: MemberKey)

  private struct Record: Sendable {
    /// The highest epoch that this node has promised, and to whom.
    var promised: LockEpoch
    var owner: MemberKey
    /// The highest epoch with which some node is known to have held the lock.
    var granted: LockEpoch = 0
    /// The promise to another member before that, which may have crashed unnoticed.
    var earlier: Promise?
    /// The last one before both whose owner was no longer live when it was replaced.
    var orphaned: Promise?
  }

  private var records: [LockID: Record] = [:]
  /// The highest epoch of all locks that have been forgotten.
  private var floor: LockEpoch = 0
  private var highest: LockEpoch = 0
  private let limit: Int

  init(limit: Int) {
    self.limit = limit
  }

  var count: Int { records.count }

  /// The highest epoch that this node knows for a lock.
  func epoch(of id: LockID) -> LockEpoch {
    records[id].map { max($0.promised, $0.granted) } ?? floor
  }

  mutating func promise(
    _ id: LockID,
    _ epoch: LockEpoch,
    to owner: MemberKey,
    _ members: borrowing MemberTable
  ) {
    var record = records[id] ?? makeRecord(for: owner)
    if record.owner != owner {
      if let earlier = record.earlier, !members.isLive(earlier.owner) { record.orphaned = earlier }
      record.earlier = (record.promised, record.owner)
    }
    (record.promised, record.owner) = (epoch, owner)
    records[id] = record
    highest = max(highest, epoch)
  }

  /// Records that some node holds a lock, unless the lock has been forgotten.
  mutating func recordGrant(_ id: LockID, _ epoch: LockEpoch) {
    guard let granted = records[id]?.granted, granted < epoch else { return }
    records[id]?.granted = epoch
    highest = max(highest, epoch)
  }

  private mutating func makeRecord(for owner: MemberKey) -> Record {
    if records.count >= limit {
      floor = highest
      records = [:]
    }
    return Record(promised: 0, owner: owner)
  }
}

// The answers of a node that doesn't hold the lock.
extension LockMemory {
  /// Answers a member that wants a lock, and promises the epoch if it is the highest.
  mutating func answerClaim(
    _ request: LockRequest,
    of peer: MemberKey,
    _ node: inout LocalNode
  ) -> LockReply {
    let (id, epoch) = (request.id, request.epoch)
    let known = self.epoch(of: id)
    if epoch > known {
      promise(id, epoch, to: peer, node.members)
    } else if epoch < known || records[id]?.owner != peer || records[id]?.promised != epoch {
      return LockReply(id: id, epoch: known, answer: .outbid)
    }
    return LockReply(id: id, epoch: epoch, answer: .free)
  }

  /// Tells a holder whether another node has held its lock since, or may have.
  mutating func answerHolder(
    _ request: LockRequest,
    _ peer: MemberKey,
    _ node: inout LocalNode
  ) -> LockReply {
    let (id, epoch) = (request.id, request.epoch)
    if epoch > self.epoch(of: id) { promise(id, epoch, to: peer, node.members) }
    recordGrant(id, epoch)
    if let granted = records[id]?.granted, granted > epoch,
      !PlantedFault.lockForgetsGrants.isPlanted
    {
      return LockReply(id: id, epoch: granted, answer: .outbid)
    }
    let promise = promises(against: request, of: peer, node).first
    return LockReply(id: id, epoch: epoch, answer: .free, promise: promise)
  }

  /// The higher epochs that others were promised; first those whose owners can't be asked.
  func promises(against request: LockRequest, of peer: MemberKey, _ node: LocalNode)
    -> [LockPromise]
  {
    guard let record = records[request.id] else { return [] }
    let open = [record.earlier, (record.promised, record.owner), record.orphaned]
      .compactMap { $0 }.filter { $0.epoch > request.epoch && $0.owner != peer }
      .map { LockPromise(epoch: $0.epoch, owner: node.members.isLive($0.owner) ? $0.owner : nil) }
    let others =
      open.filter { $0.owner == nil } + open.filter { ($0.owner ?? node.key) != node.key }
    // This node's own claim matters least: it can't have succeeded.
    return others.isEmpty ? Array(open.prefix(1)) : others
  }
}
