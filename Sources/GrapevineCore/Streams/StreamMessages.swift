/// What comes in on a stream, until messages are whole.
struct IncomingMessages: Sendable {
  var assembler = FrameAssembler(messageLimit: FrameKind.payloadLimit)
  var readSinceProgress = 0
  /// Since when a message has been under way that is larger than a frame; nil while none is.
  var unfinishedSince: Instant?
}

/// What is said on a stream, until the socket takes it.
struct OutgoingMessages: Sendable {
  private struct Message: Sendable {
    var kind: FrameKind
    var payload: [UInt8]
  }

  private var messages: [Message] = []
  /// Bytes of the first message that have been handed over.
  private var sentOffset = 0
  /// Bytes that the driver has, and the socket has not taken.
  var queued = 0
  var writtenSinceProgress = 0
  /// Says that there is more to say, which waits until others have said theirs.
  var isHeldBack = false

  /// The bytes held for what waits to be sent; a message is held until all of it is handed over.
  var unsentSize: Int { messages.reduce(queued) { $0 + $1.payload.count } }

  /// Says who this node is, before all that waits to be said.
  mutating func greet(_ payload: [UInt8]) {
    messages.insert(Message(kind: .hello, payload: payload), at: 0)
  }

  mutating func append(_ kind: FrameKind, _ payload: [UInt8]) {
    messages.append(Message(kind: kind, payload: payload))
  }

  /// The next frame of what has been said; a message larger than a frame goes in several.
  mutating func nextFrame() -> [UInt8]? {
    guard let message = messages.first else { return nil }
    let rest = message.payload.count - sentOffset
    let size = min(rest, FrameKind.payloadLimit)
    let part = message.payload[sentOffset..<(sentOffset + size)]
    let frame = message.kind.frame(part, isContinued: size < rest)
    if size < rest {
      sentOffset += size
    } else {
      sentOffset = 0
      messages.removeFirst()
    }
    return frame
  }
}
