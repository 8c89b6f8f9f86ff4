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

/// The reply to a ``LockRequest``, which carries the requested epoch or a conflicting epoch.
package struct LockReply: Hashable, Sendable {
  package var id: LockID
  package var epoch: LockEpoch
  package var answer: LockAnswer

  package init(id: LockID, epoch: LockEpoch, answer: LockAnswer) {
    self.id = id
    self.epoch = epoch
    self.answer = answer
  }
}

/// Encodes and decodes lock requests and replies.
package enum LockFormat {
  /// The maximum number of locks in a batch.
  package static let batchLimit = 64
  /// The maximum number of bytes before a batch's first item, including a relayed request's route.
  static let headerSize = PacketHeader.size + 17
  /// The maximum size of an item, in bytes.
  static let itemSize = 19

  /// How many items fit in a packet.
  static func batchCapacity(packetSize: Int) -> Int {
    min(batchLimit, (packetSize - headerSize) / itemSize)
  }

  static func write(_ request: LockRequest, to bytes: inout [UInt8]) {
    bytes.appendFixed(request.id.rawValue, size: 8)
    bytes.appendVarint(request.epoch)
    bytes.append(request.isHeld ? 1 : 0)
  }

  static func write(_ reply: LockReply, to bytes: inout [UInt8]) {
    bytes.appendFixed(reply.id.rawValue, size: 8)
    bytes.appendVarint(reply.epoch)
    bytes.append(reply.answer.rawValue)
  }

  /// Writes the two unused fields with which a batch begins.
  static func writeBatchHeader(to bytes: inout [UInt8]) { bytes.appendFixed(0, size: 2) }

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
    guard let answer = LockAnswer(rawValue: try reader.byte(bytes)) else { throw .malformed }
    return LockReply(id: id, epoch: epoch, answer: answer)
  }

  static func readBatch<Item>(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader,
    item: (Span<UInt8>, inout WireReader) throws(MalformedDatagram) -> Item
  ) throws(MalformedDatagram) -> [Item] {
    // Skip the two unused fields, of which 0.7.0 fills the second.
    _ = try readFlag(bytes, &reader)
    _ = try reader.varint(bytes)
    var items: [Item] = []
    while !reader.isAtEnd {
      guard items.count < batchLimit else { throw .malformed }
      items.append(try item(bytes, &reader))
    }
    return items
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
