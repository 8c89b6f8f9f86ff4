/// Buffers a stream's incoming bytes until they form complete messages.
struct IncomingMessages: Sendable {
  var assembler = FrameAssembler(messageLimit: FrameKind.payloadLimit)
  var readSinceProgress = 0
  /// When the current incomplete message grew larger than a frame; nil if there is no such message.
  var incompleteSince: Instant?
}

/// Buffers a stream's outgoing messages until the socket accepts them.
struct OutgoingMessages: Sendable {
  private struct Message: Sendable {
    var kind: FrameKind
    var payload: [UInt8]
  }

  private var messages: [Message] = []
  /// The number of bytes of the first message that have been handed to the driver.
  private var sentOffset = 0
  /// The number of bytes that the driver has queued, but not yet written to the socket.
  var queuedSize = 0
  var writtenSinceProgress = 0
  /// Whether the stream has more to send, but must wait for other streams to free memory.
  var isThrottled = false

  /// The memory that unsent data uses; a message counts in full until the driver has its last
  /// frame.
  var unsentSize: Int { messages.reduce(queuedSize) { $0 + $1.payload.count } }

  /// Queues the `Hello` ahead of all other messages.
  mutating func prependHello(_ payload: [UInt8]) {
    messages.insert(Message(kind: .hello, payload: payload), at: 0)
  }

  mutating func append(_ kind: FrameKind, _ payload: [UInt8]) {
    messages.append(Message(kind: kind, payload: payload))
  }

  /// Returns the next frame to send; a message larger than a frame is split into several.
  mutating func nextFrame() -> [UInt8]? {
    guard let message = messages.first else { return nil }
    let remaining = message.payload.count - sentOffset
    let size = min(remaining, FrameKind.payloadLimit)
    let part = message.payload[sentOffset..<(sentOffset + size)]
    let frame = message.kind.frame(part, isContinued: size < remaining)
    if size < remaining {
      sentOffset += size
    } else {
      sentOffset = 0
      messages.removeFirst()
    }
    return frame
  }
}
