/// Asks a member whether the sender may take a lock, or keep it.
package struct LockRequest: Hashable, Sendable {
  package var id: LockID
  package var epoch: LockEpoch
  /// Whether the sender holds the lock already.
  package var isHeld: Bool

  package init(id: LockID, epoch: LockEpoch, isHeld: Bool) {
    self.id = id
    self.epoch = epoch
    self.isHeld = isHeld
  }
}

/// A member's answer to a ``LockRequest``.
package enum LockAnswer: UInt8, Sendable, CaseIterable {
  /// It doesn't hold the lock, and has promised the epoch to the asker.
  case free = 0
  /// It holds the lock itself.
  case held = 1
  /// It knows of the epoch that comes with the answer, which is at least as high.
  case outbid = 2
  /// It can't agree yet: the asker is no live member there, or the holder may only be paused.
  case wait = 3
  /// It has released the lock: ask again.
  case released = 4
}

/// An epoch that a node has promised to a member, which may or may not have got the lock.
package struct LockPromise: Hashable, Sendable {
  package var epoch: LockEpoch
  /// Nil if that member is no longer live, so that nobody can ask it.
  package var owner: MemberKey?

  package init(epoch: LockEpoch, owner: MemberKey?) {
    self.epoch = epoch
    self.owner = owner
  }
}

/// The answer to a ``LockRequest``, with its epoch or the one that stands against it.
package struct LockReply: Hashable, Sendable {
  package var id: LockID
  package var epoch: LockEpoch
  package var answer: LockAnswer
  /// For a holder, and only in a batch: a higher epoch that another member was promised.
  package var promise: LockPromise?

  package init(id: LockID, epoch: LockEpoch, answer: LockAnswer, promise: LockPromise? = nil) {
    self.id = id
    self.epoch = epoch
    self.answer = answer
    self.promise = promise
  }

  /// The reply outside a batch, where a promise counts as a grant.
  var single: LockReply {
    guard let promise else { return self }
    return LockReply(id: id, epoch: max(epoch, promise.epoch), answer: .outbid)
  }
}

/// Requests or replies for several locks in one packet; an empty batch is a greeting.
package struct LockBatch<Item: Hashable & Sendable>: Hashable, Sendable {
  /// A request asks the receiver to confirm its locks with the sender; the reply repeats the flag.
  package var requestsConfirmation: Bool
  /// For how many milliseconds a member can be paused before the sender could declare it down.
  package var pauseLimit: UInt64
  package var items: [Item]

  package init(requestsConfirmation: Bool = false, pauseLimit: UInt64, items: [Item]) {
    self.requestsConfirmation = requestsConfirmation
    self.pauseLimit = pauseLimit
    self.items = items
  }
}

/// The bytes of lock requests and replies.
package enum LockFormat {
  /// The most locks in a batch.
  package static let batchLimit = 64
  /// The most bytes of a packet before a batch's first item, with the route of a relayed request.
  static let headSize = PacketHeader.size + 26
  /// The most bytes of an item without a promise.
  static let itemSize = 19
  /// The most bytes of a promise.
  static let promiseSize = 18

  private static let promiseFlag: UInt8 = 0x80

  /// How many items without promises fit in a packet.
  static func batchCapacity(packetSize: Int) -> Int {
    min(batchLimit, (packetSize - headSize - promiseSize) / itemSize)
  }

  static func write(_ request: LockRequest, to bytes: inout [UInt8]) {
    bytes.appendFixed(request.id.rawValue, size: 8)
    bytes.appendVarint(request.epoch)
    bytes.append(request.isHeld ? 1 : 0)
  }

  static func write(_ reply: LockReply, to bytes: inout [UInt8]) {
    bytes.appendFixed(reply.id.rawValue, size: 8)
    bytes.appendVarint(reply.epoch)
    bytes.append(reply.answer.rawValue | (reply.promise == nil ? 0 : promiseFlag))
    guard let promise = reply.promise else { return }
    bytes.appendVarint(promise.epoch)
    bytes.appendFixed(promise.owner?.rawValue ?? 0, size: 8)
  }

  static func writeHead(of batch: LockBatch<some Any>, to bytes: inout [UInt8]) {
    bytes.append(batch.requestsConfirmation ? 1 : 0)
    bytes.appendVarint(batch.pauseLimit)
  }

  static func readRequest(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> LockRequest {
    LockRequest(
      id: LockID(rawValue: try reader.fixed(bytes, size: 8)),
      epoch: try reader.varint(bytes),
      isHeld: try readFlag(bytes, &reader)
    )
  }

  static func readReply(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> LockReply {
    let id = LockID(rawValue: try reader.fixed(bytes, size: 8))
    let epoch = try reader.varint(bytes)
    let code = try reader.byte(bytes)
    guard let answer = LockAnswer(rawValue: code & ~promiseFlag) else { throw .malformed }
    var reply = LockReply(id: id, epoch: epoch, answer: answer)
    guard code & promiseFlag != 0 else { return reply }
    let promised = try reader.varint(bytes)
    let owner = try reader.fixed(bytes, size: 8)
    reply.promise = LockPromise(
      epoch: promised,
      owner: owner == 0 ? nil : MemberKey(rawValue: owner)
    )
    return reply
  }

  static func readBatch<Item>(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader,
    item: (Span<UInt8>, inout WireReader) throws(MalformedDatagram) -> Item
  ) throws(MalformedDatagram) -> LockBatch<Item> {
    var batch = LockBatch<Item>(
      requestsConfirmation: try readFlag(bytes, &reader),
      pauseLimit: try reader.varint(bytes),
      items: []
    )
    while !reader.isAtEnd {
      guard batch.items.count < batchLimit else { throw .malformed }
      batch.items.append(try item(bytes, &reader))
    }
    return batch
  }

  private static func readFlag(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> Bool {
    let flag = try reader.byte(bytes)
    guard flag <= 1 else { throw .malformed }
    return flag == 1
  }
}
