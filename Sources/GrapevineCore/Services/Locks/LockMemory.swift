/// Remembers the promised and granted epochs of each lock, and uses them to answer requests.
struct LockMemory: Sendable {
  private struct Record: Sendable {
    /// The highest epoch that this node has promised, which went to `owner`.
    var promised: LockEpoch
    var owner: MemberKey
    var promisedAt: Instant = .zero
    /// The highest epoch that is known to have been granted.
    var granted: LockEpoch = 0
    /// A granted epoch, and the first one that this node has promised after it, under one lease.
    var succession: (granted: LockEpoch, next: LockEpoch) = (0, 0)
    /// The last other member to which this node has promised an epoch.
    var rival: MemberKey?
  }

  private var records: [LockID: Record] = [:]
  /// The epoch assumed for a lock without a record; no forgotten lock had a higher epoch.
  private var floor: LockEpoch = 0
  private var highest: LockEpoch = 0
  private let limit: Int
  /// The time of epochs when the node started, or nil as long as that is its generation.
  private var startTime: UInt64?
  /// When the node last lacked a lease, so that others could take its locks without its promise.
  var lapsedAt: Instant?

  init(limit: Int) {
    self.limit = limit
  }

  var count: Int { records.count }

  /// Returns the highest epoch that this node knows for a lock.
  func epoch(of id: LockID) -> LockEpoch {
    records[id].map { max($0.promised, $0.granted) } ?? floor
  }

  func promiseTime(of id: LockID) -> Instant { records[id]?.promisedAt ?? .zero }

  func lastRival(for id: LockID) -> MemberKey? { records[id]?.rival }

  func isNext(_ epoch: LockEpoch, after granted: LockEpoch, of id: LockID) -> Bool {
    records[id].map { $0.succession == (granted, epoch) } ?? false
  }

  mutating func promise(_ id: LockID, _ epoch: LockEpoch, to owner: MemberKey, now: Instant) {
    var record = records[id] ?? makeRecord(for: owner)
    if record.promised == record.granted, lapsedAt.map({ $0 < record.promisedAt }) ?? true {
      record.succession = (record.granted, epoch)
    }
    (record.promised, record.owner, record.promisedAt) = (epoch, owner, now)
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
    guard epoch <= known else { return epoch }
    // Counting on from its own epoch, a node can claim a lock often without outrunning the clock.
    let isOwn = records[id].map { $0.owner == node.key && $0.promised == known } == true
    return isOwn ? known + 1 : epoch + 1 << shift
  }
}

// Replies for locks that this node doesn't hold.
extension LockMemory {
  /// Promises a request's epoch if it is the highest so far; only a later grant outbids a holder.
  mutating func answer(_ request: LockRequest, of peer: MemberKey, now: Instant) -> LockReply {
    let (id, epoch, known) = (request.id, request.epoch, epoch(of: request.id))
    if epoch > known {
      promise(id, epoch, to: peer, now: now)
      records[id]?.rival = peer
    }
    if request.isHeld {
      recordGrant(id, epoch)
      if let granted = records[id]?.granted, granted > epoch, !Mutation.lockForgetsGrants.isEnabled
      {
        return LockReply(id: id, epoch: granted, answer: .outbid)
      }
    } else if epoch < known || records[id]?.owner != peer || records[id]?.promised != epoch {
      return LockReply(id: id, epoch: known, answer: .outbid)
    }
    return LockReply(id: id, epoch: epoch, answer: .free)
  }
}
