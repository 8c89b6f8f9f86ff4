/// The ID that matches a response to its call.
package typealias CallID = UInt64

/// The wire format of a `send` or `ask` call to a single member, or of the response to that call.
package struct CallMessage: Sendable, Hashable {
  /// The message type; the raw values are the wire codes.
  package enum Kind: UInt8, Sendable {
    case send = 1
    case ask = 2
    /// The receiving program accepted the message; the payload is its reply, if any.
    case done = 3
    case noListener = 4
    case busy = 5
    /// The payload describes the handler's error.
    case handlerFailed = 6
  }

  var kind: Kind
  var call: CallID
  /// The milliseconds that the call had left when it was transmitted; zero in a response.
  var timeout: UInt32 = 0
  var payload: [UInt8]
  /// The caller's trace context, which travels in the ``preamble``.
  var context: [UInt8] = []

  static var headerSize: Int { 13 }
  /// The maximum size of a trace context; a call travels without a larger one.
  package static var contextSizeLimit: Int { 1_024 }
  /// The most bytes by which the library's own fields may take a payload over its limit.
  static var excessLimit: Int { 66_000 }
  /// Marks the kind of a message whose payload ends in its preamble, and of that preamble.
  ///
  /// A node without such messages drops both.
  private static var longFlag: UInt8 { 0x80 }

  private var excess: ArraySlice<UInt8> { payload.dropFirst(ClusterMessage.payloadSizeLimit) }

  /// The bytes before the ``body``.
  var head: [UInt8] { encoded(kind, timeout: timeout, []) }
  /// The payload without its excess.
  var body: [UInt8] { excess.isEmpty ? payload : Array(payload[..<excess.startIndex]) }

  /// The message that precedes one with a context or an excess, or no bytes.
  ///
  /// To a node without preambles, it is the response to a call that the node never made.
  var preamble: [UInt8] {
    let context = context.count <= Self.contextSizeLimit ? context : []
    guard !context.isEmpty || !excess.isEmpty else { return [] }
    return encoded(.done, timeout: UInt32(1 + excess.count), excess + context)
  }

  private func encoded(_ kind: Kind, timeout: UInt32, _ content: ArraySlice<UInt8>) -> [UInt8] {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(Self.headerSize + content.count)
    bytes.append(kind.rawValue | (excess.isEmpty ? 0 : Self.longFlag))
    bytes.appendFixed(call, size: 8)
    bytes.appendFixed(UInt64(timeout), size: 4)
    bytes += content
    return bytes
  }

  static func isPreamble(_ message: [UInt8]) -> Bool {
    guard let head = try? readHeader(message.span), head.kind == .done else { return false }
    let excessSize = Int(head.timeout) - 1
    return 0...excessLimit ~= excessSize
      && 0...contextSizeLimit ~= message.count - headerSize - excessSize
  }

  /// Overwrites the timeout of the encoded call that begins at `index`.
  static func setTimeout(_ time: TimeAmount, in bytes: inout [UInt8], at index: Int) {
    let timeout = timeout(for: time)
    for byte in 0..<4 {
      bytes[index + headerSize - 4 + byte] = UInt8(truncatingIfNeeded: timeout >> (8 * byte))
    }
  }

  static func timeout(for time: TimeAmount) -> UInt32 {
    time == .zero ? 0 : UInt32(clamping: time.wholeMilliseconds + 1)
  }

  /// Decodes a message, reusing its buffer for the payload.
  static func read(_ message: consuming [UInt8], after preamble: [UInt8]) throws(MalformedDatagram)
    -> CallMessage
  {
    var call = try readHeader(message.span)
    let isLong = message[0] & longFlag != 0
    message.removeFirst(headerSize)
    call.payload = message
    guard !preamble.isEmpty, case let head = try readHeader(preamble.span), head.call == call.call
    else {
      guard !isLong else { throw .malformed }
      return call
    }
    let contextStart = headerSize + Int(head.timeout) - 1
    if isLong { call.payload += preamble[headerSize..<contextStart] }
    call.context = Array(preamble[contextStart...])
    return call
  }

  private static func readHeader(_ bytes: Span<UInt8>) throws(MalformedDatagram) -> CallMessage {
    var reader = WireReader(0..<bytes.count)
    guard let kind = Kind(rawValue: try reader.byte(bytes) & ~longFlag) else { throw .unknownKind }
    return try CallMessage(
      kind: kind,
      call: reader.fixed(bytes, size: 8),
      timeout: UInt32(reader.fixed(bytes, size: 4)),
      payload: []
    )
  }
}
