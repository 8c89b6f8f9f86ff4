/// A request for a member's permission to acquire or keep a lock.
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
  /// The member doesn't hold the lock, and has promised the epoch to the requester.
  case free = 0
  /// The member holds the lock itself.
  case held = 1
  /// The member knows of an equal or higher epoch, which the reply carries.
  case outbid = 2
  /// The member can't agree yet.
  ///
  /// It doesn't list the requester as live, the lock's holder may be paused, or its own work
  /// under the lock is still stopping.
  case wait = 3
  /// The member has released the lock, so the requester should ask again.
  case released = 4
}

/// An epoch that a node has promised to a member.
///
/// That member may or may not have acquired the lock.
package struct LockPromise: Hashable, Sendable {
  package var epoch: LockEpoch
  /// The member that got the promise; nil if that member is no longer live and so can't be asked.
  package var owner: MemberKey?

  package init(epoch: LockEpoch, owner: MemberKey?) {
    self.epoch = epoch
    self.owner = owner
  }
}

/// The reply to a ``LockRequest``, which carries the requested epoch or a conflicting epoch.
package struct LockReply: Hashable, Sendable {
  package var id: LockID
  package var epoch: LockEpoch
  package var answer: LockAnswer
  /// A higher epoch that was promised to another member.
  ///
  /// Only batched replies to a lock's holder carry a promise.
  package var promise: LockPromise?

  package init(id: LockID, epoch: LockEpoch, answer: LockAnswer, promise: LockPromise? = nil) {
    self.id = id
    self.epoch = epoch
    self.answer = answer
    self.promise = promise
  }
}

/// Requests or replies for several locks in one packet; an empty batch serves as a handshake.
package struct LockBatch<Item: Hashable & Sendable>: Hashable, Sendable {
  /// Whether the receiver should confirm its locks with the sender; the reply echoes the flag.
  package var requestsConfirmation: Bool
  /// How long a member can be paused before the sender could declare it down, in milliseconds.
  package var pauseLimit: UInt64
  package var items: [Item]

  package init(requestsConfirmation: Bool = false, pauseLimit: UInt64, items: [Item]) {
    self.requestsConfirmation = requestsConfirmation
    self.pauseLimit = pauseLimit
    self.items = items
  }
}

/// Encodes and decodes lock requests and replies.
package enum LockFormat {
  /// The maximum number of locks in a batch.
  package static let batchLimit = 64
  /// The maximum number of bytes before a batch's first item, including a relayed request's route.
  static let headerSize = PacketHeader.size + 26
  /// The maximum size of an item without a promise, in bytes.
  static let itemSize = 19
  /// The maximum size of a promise, in bytes.
  static let promiseSize = 18

  private static let promiseFlag: UInt8 = 0x80

  /// How many items without promises fit in a packet.
  static func batchCapacity(packetSize: Int) -> Int {
    min(batchLimit, (packetSize - headerSize - promiseSize) / itemSize)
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

  static func writeHeader(of batch: LockBatch<some Any>, to bytes: inout [UInt8]) {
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

  static func readFlag(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> Bool {
    let flag = try reader.byte(bytes)
    guard flag <= 1 else { throw .malformed }
    return flag == 1
  }
}
