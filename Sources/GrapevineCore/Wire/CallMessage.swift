/// The number by which a response finds its call.
package typealias CallID = UInt64

/// A message in a channel to one member: a call, or the response to one.
package struct CallMessage: Sendable, Hashable {
  /// The numbers are those on the wire.
  package enum Kind: UInt8, Sendable {
    case send = 1
    case ask = 2
    /// The program has taken the message, or answers with the payload.
    case done = 3
    case noListener = 4
    case busy = 5
    /// The payload describes the handler's error.
    case handlerFailed = 6
  }

  var kind: Kind
  var call: CallID
  /// The milliseconds for which the caller waits; zero in a response.
  var timeout: UInt32 = 0
  var payload: [UInt8]

  static var headerSize: Int { 13 }

  var bytes: [UInt8] {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(Self.headerSize + payload.count)
    bytes.append(kind.rawValue)
    bytes.appendFixed(call, size: 8)
    bytes.appendFixed(UInt64(timeout), size: 4)
    bytes += payload
    return bytes
  }

  /// Reads a message, whose memory becomes the payload's.
  static func read(_ message: consuming [UInt8]) throws(MalformedDatagram) -> CallMessage {
    var call = try readHeader(message.span)
    message.removeFirst(headerSize)
    call.payload = message
    return call
  }

  private static func readHeader(_ bytes: Span<UInt8>) throws(MalformedDatagram) -> CallMessage {
    var reader = WireReader(0..<bytes.count)
    guard let kind = Kind(rawValue: try reader.byte(bytes)) else { throw .unknownKind }
    return try CallMessage(
      kind: kind,
      call: reader.fixed(bytes, size: 8),
      timeout: UInt32(reader.fixed(bytes, size: 4)),
      payload: []
    )
  }
}
