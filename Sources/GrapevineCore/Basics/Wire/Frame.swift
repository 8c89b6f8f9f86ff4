import GrapevineHashing

/// The type of a stream frame; the raw values are the wire codes.
package enum FrameKind: UInt8, Sendable, CaseIterable {
  case hello = 1
  case refusal = 2
  case digest = 3
  case delta = 4
  case done = 5
  case leaveAcknowledged = 6
  /// A request from the node that opened the stream, or the reply to it.
  case inquiry = 7
  /// A ``ChannelRecord``.
  case channel = 8

  /// The bit that is set in a frame's kind if the message continues in the next frame.
  package static let continuedFlag: UInt8 = 0x80
  package static let headerSize = 4
  /// The maximum size of a frame in bytes, including its header.
  package static let sizeLimit = 65_536
  package static let payloadLimit = sizeLimit - headerSize
}

extension FrameKind {
  /// Encodes a frame; `isContinued` means that the next frame continues the same message.
  package func frame(_ payload: ArraySlice<UInt8>, isContinued: Bool) -> [UInt8] {
    var frame = frame(capacity: payload.count) { $0 += payload }
    if isContinued { frame[0] |= Self.continuedFlag }
    return frame
  }

  /// Encodes a frame whose payload `write` appends.
  func frame(capacity: Int = 92, _ write: (inout [UInt8]) -> Void) -> [UInt8] {
    var frame: [UInt8] = []
    frame.reserveCapacity(Self.headerSize + capacity)
    frame.appendFixed(UInt64(rawValue), size: Self.headerSize)
    write(&frame)
    precondition(frame.count <= Self.sizeLimit, "a frame of \(frame.count) bytes")
    frame.overwrite(at: 1, frame.count - Self.headerSize, size: 3)
    return frame
  }

  /// Encodes a message of any size.
  func frames(_ payload: [UInt8]) -> [[UInt8]] {
    stride(from: 0, to: max(1, payload.count), by: Self.payloadLimit).map {
      let part = payload[$0...].prefix(Self.payloadLimit)
      return frame(part, isContinued: part.endIndex < payload.count)
    }
  }
}

/// The reason for opening a stream.
package enum StreamPurpose: UInt8, Sendable, CaseIterable {
  /// A full state exchange, for a join or for data that doesn't fit in packets.
  case sync = 1
  /// Announces that the sender is leaving.
  case leave = 2
  /// Checks whether the peer answers.
  case ping = 3
  /// Carries requests that got no reply by packet.
  case inquiry = 4
  /// Carries large messages, and messages that packets failed to deliver.
  case messages = 5
  /// Stays open and silent, to detect when the peer's process exits.
  case liveness = 6
}

/// The handshake message, which each side of a stream sends first.
package struct Hello: Sendable {
  package var lowestVersion: UInt8
  package var highestVersion: UInt8
  package var label: UInt32
  package var purpose: StreamPurpose
  /// A random number that distinguishes a process from a duplicate with the same identity.
  package var instance: UInt64

  package init(label: UInt32, purpose: StreamPurpose, instance: UInt64) {
    lowestVersion = PacketHeader.version
    highestVersion = PacketHeader.version
    self.label = label
    self.purpose = purpose
    self.instance = instance
  }

  /// Writes the fixed part; a section with the sender's identity and status follows.
  package func write(to bytes: inout [UInt8]) {
    bytes.append(PacketHeader.magic)
    bytes.append(lowestVersion)
    bytes.append(highestVersion)
    bytes.append(purpose.rawValue)
    bytes.appendFixed(UInt64(label), size: 4)
    bytes.appendFixed(instance, size: 8)
  }

  package static func read(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> Hello {
    guard try reader.byte(bytes) == PacketHeader.magic else { throw .wrongMagic }
    let lowest = try reader.byte(bytes)
    let highest = try reader.byte(bytes)
    guard lowest <= highest else { throw .malformed }
    guard let purpose = StreamPurpose(rawValue: try reader.byte(bytes)) else { throw .unknownKind }
    let label = UInt32(truncatingIfNeeded: try reader.fixed(bytes, size: 4))
    let instance = try reader.fixed(bytes, size: 8)
    var hello = Hello(label: label, purpose: purpose, instance: instance)
    hello.lowestVersion = lowest
    hello.highestVersion = highest
    return hello
  }
}

/// The reason a stream is refused; the raw values are the wire codes.
package enum RefusalCode: UInt8, Sendable, CaseIterable {
  case busy = 1
  /// An ``Exclusion`` may follow.
  case wrongLabel = 2
  /// Followed by the lowest and highest supported protocol version.
  case versionMismatch = 3
  /// Another member owns the connecting node's name.
  ///
  /// A section with that member's identity and status follows.
  case nameHeld = 4
  case closing = 5
}

/// Why a node whose label is right may not join; the raw values are the wire codes.
package enum Exclusion: UInt8, Sendable {
  case otherCluster = 1
  case otherHost = 2

  /// The payload of the refusal.
  var refusal: [UInt8] { [RefusalCode.wrongLabel.rawValue, rawValue] }
}

/// Reassembles a stream's bytes into messages, buffering at most one message of the maximum size.
package struct FrameAssembler: Sendable {
  package var messageLimit: Int
  /// The number of complete frames read so far.
  package private(set) var frameCount = 0
  private var header: [UInt8] = []
  /// The bytes of the current frame's payload that are already in `message`.
  private var receivedSize: Int = 0
  private var message: [UInt8] = []
  private var continuedKind: FrameKind?

  package init(messageLimit: Int) {
    self.messageLimit = messageLimit
  }

  /// The number of buffered bytes of the incomplete message.
  package var bufferedSize: Int { header.count + message.count }

  /// Consumes `bytes` from `offset` up to the end of the next message, and returns that message.
  ///
  /// Returns nil if `bytes` ends first. Advances `offset` past the consumed bytes.
  package mutating func next(
    _ bytes: Span<UInt8>,
    _ offset: inout Int
  ) throws(MalformedDatagram) -> (kind: FrameKind, payload: [UInt8])? {
    while offset < bytes.count {
      let headerEnd = min(offset + FrameKind.headerSize - header.count, bytes.count)
      header.append(exchange(&offset, with: headerEnd)..<headerEnd, of: bytes)
      guard header.count == FrameKind.headerSize else { return nil }
      let isContinued = header[0] & FrameKind.continuedFlag != 0
      guard let kind = FrameKind(rawValue: header[0] & ~FrameKind.continuedFlag) else {
        throw .unknownKind
      }
      let size = Int(header[1]) | Int(header[2]) << 8 | Int(header[3]) << 16
      let missing = size - receivedSize
      guard size <= FrameKind.payloadLimit, message.count + missing <= messageLimit else {
        throw .malformed
      }
      guard continuedKind == nil || continuedKind == kind, size > 0 || !isContinued else {
        throw .malformed
      }
      let end = min(offset + missing, bytes.count)
      receivedSize += end - offset
      // Grow only with the bytes that arrive, but don't copy half a frame again.
      if message.isEmpty { message.reserveCapacity(min(size, 4 * (end - offset))) }
      message.append(exchange(&offset, with: end)..<end, of: bytes)
      guard receivedSize == size else { return nil }
      header.removeAll(keepingCapacity: true)
      receivedSize = 0
      frameCount += 1
      continuedKind = isContinued ? kind : nil
      guard isContinued else {
        defer { message = [] }
        return (kind, message)
      }
    }
    return nil
  }
}
