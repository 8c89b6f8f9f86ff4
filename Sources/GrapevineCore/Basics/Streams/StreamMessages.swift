/// Buffers a stream's incoming bytes until they form complete messages.
struct IncomingMessages: Sendable {
  var assembler = FrameAssembler(messageLimit: FrameKind.payloadLimit)
  var readSinceProgress = 0
  /// When the current incomplete message grew larger than a frame; nil if there is no such message.
  var incompleteSince: Instant?
}

/// Buffers a stream's outgoing messages until the socket accepts them.
struct OutgoingMessages: Sendable {
  /// The frames that the driver doesn't have yet.
  var frames: [[UInt8]] = []
  /// The number of bytes that the driver has queued, but not yet written to the socket.
  var queuedSize = 0
  var writtenSinceProgress = 0
  /// Whether the stream has more to send, but must wait for other streams to free memory.
  var isThrottled = false

  /// The memory that unsent data uses.
  var unsentSize: Int { frames.reduce(queuedSize) { $0 + $1.count } }
}
