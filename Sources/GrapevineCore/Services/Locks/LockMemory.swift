/// Remembers the promised and granted epochs of each lock, and uses them to answer requests.
struct LockMemory: Sendable {
  private typealias Promise = (epoch: LockEpoch, owner: MemberKey)

  private struct Record: Sendable {
    /// The highest epoch that this node has promised, which went to `owner`.
    var promised: LockEpoch
    var owner: MemberKey
    var promisedAt: Instant = .zero
    /// The highest epoch that is known to have been granted.
    var granted: LockEpoch = 0
    /// The previous promise, made to a different member that may have crashed unnoticed.
    var previous: Promise?
    /// The last promise that was pushed out of `previous` while its owner was no longer live.
    var orphaned: Promise?
  }

  private var records: [LockID: Record] = [:]
  /// The epoch assumed for a lock without a record; no forgotten lock had a higher epoch.
  private var floor: LockEpoch = 0
  private var highest: LockEpoch = 0
  private let limit: Int
  /// The time of epochs when the node started, or nil as long as that is its generation.
  private var startTime: UInt64?

  init(limit: Int) {
    self.limit = limit
  }

  var count: Int { records.count }

  /// Returns the highest epoch that this node knows for a lock.
  func epoch(of id: LockID) -> LockEpoch {
    records[id].map { max($0.promised, $0.granted) } ?? floor
  }

  func promiseTime(of id: LockID) -> Instant { records[id]?.promisedAt ?? .zero }

  mutating func promise(
    _ id: LockID,
    _ epoch: LockEpoch,
    to owner: MemberKey,
    _ node: inout LocalNode
  ) {
    var record = records[id] ?? makeRecord(for: owner)
    if record.owner != owner {
      if let earlier = record.previous, !node.members.isLive(earlier.owner) {
        record.orphaned = earlier
      }
      record.previous = (record.promised, record.owner)
    }
    (record.promised, record.owner, record.promisedAt) = (epoch, owner, node.clock)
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

// New epochs, which consist of a time in milliseconds and 12 bits of the claimant's key.
extension LockMemory {
  private static let keyBitCount: UInt64 = 12

  /// Lets the time of epochs run on from a new generation, if that is later.
  mutating func advanceClock(to generation: UInt64, _ node: inout LocalNode) {
    let uptime = node.clock.since(node.startedAt).wholeMilliseconds
    startTime = max(startTime ?? node.id.generation, generation - min(generation, uptime))
  }

  /// Returns when this node may claim a lock again, without its epochs outrunning the clock.
  func nextClaimTime(of id: LockID, by key: MemberKey) -> Instant {
    guard let record = records[id], record.owner == key else { return .zero }
    return record.promisedAt.advanced(by: .milliseconds(1))
  }

  /// Returns the epoch for a new claim, which exceeds `minimum` and every known epoch.
  ///
  /// The time is the generation plus the uptime; by default, the generation is the start time in
  /// milliseconds. A new epoch therefore exceeds earlier epochs even if no live member remembers
  /// them. Two claims share an epoch only if both their times and their key bits coincide.
  func nextEpoch(of id: LockID, above minimum: LockEpoch, _ node: inout LocalNode) -> LockEpoch {
    let (known, shift) = (max(epoch(of: id), minimum), Self.keyBitCount)
    let (timeLimit, keyBits) = (LockEpoch.max >> shift, node.key.rawValue % (1 << shift))
    let clock =
      min(startTime ?? node.id.generation, timeLimit)
      + node.clock.since(node.startedAt).wholeMilliseconds
    var time = max(clock < timeLimit ? clock : 0, known >> shift)
    if let record = records[id] {
      // The time of a clock that was ahead runs on at half speed, until this clock catches up.
      let elapsed = node.clock.since(record.promisedAt).half.wholeMilliseconds
      time = max(time, record.promised >> shift + elapsed)
    }
    guard time < timeLimit else { return min(known, .max - 1) + 1 }
    let epoch = time << shift | keyBits
    return epoch > known ? epoch : epoch + 1 << shift
  }
}

// Replies for locks that this node doesn't hold.
extension LockMemory {
  /// Replies to a member that claims a lock, and promises the epoch if it is the highest so far.
  mutating func answerClaim(
    _ request: LockRequest,
    of peer: MemberKey,
    _ node: inout LocalNode
  ) -> LockReply {
    let (id, epoch) = (request.id, request.epoch)
    let known = self.epoch(of: id)
    if epoch > known {
      promise(id, epoch, to: peer, &node)
    } else if epoch < known || records[id]?.owner != peer || records[id]?.promised != epoch {
      return LockReply(id: id, epoch: known, answer: .outbid)
    }
    return LockReply(id: id, epoch: epoch, answer: .free)
  }

  /// Replies to a member that holds a lock.
  ///
  /// The reply says whether another node has acquired the lock in the meantime, or may have done
  /// so.
  mutating func answerHolder(
    _ request: LockRequest,
    _ peer: MemberKey,
    _ node: inout LocalNode
  ) -> LockReply {
    let (id, epoch) = (request.id, request.epoch)
    if epoch > self.epoch(of: id) { promise(id, epoch, to: peer, &node) }
    recordGrant(id, epoch)
    if let granted = records[id]?.granted, granted > epoch,
      !Mutation.lockForgetsGrants.isEnabled
    {
      return LockReply(id: id, epoch: granted, answer: .outbid)
    }
    let promise = promises(against: request, of: peer, node).first
    return LockReply(id: id, epoch: epoch, answer: .free, promise: promise)
  }

  /// Returns the higher epochs that were promised to members other than `peer`.
  ///
  /// Promises whose owners are no longer live come first.
  func promises(against request: LockRequest, of peer: MemberKey, _ node: LocalNode)
    -> [LockPromise]
  {
    guard let record = records[request.id] else { return [] }
    let competing = [record.previous, (record.promised, record.owner), record.orphaned]
      .compactMap { $0 }.filter { $0.epoch > request.epoch && $0.owner != peer }
      .map { LockPromise(epoch: $0.epoch, owner: node.members.isLive($0.owner) ? $0.owner : nil) }
    let others =
      competing.filter { $0.owner == nil } + competing.filter { ($0.owner ?? node.key) != node.key }
    // This node's own claim can't have succeeded, so report it only if there is no other promise.
    return others.isEmpty ? Array(competing.prefix(1)) : others
  }
}
