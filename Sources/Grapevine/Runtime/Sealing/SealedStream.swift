package import GrapevineCore
import GrapevineTransport

/// The encryption layer of one stream: its handshake and records, or pass-through if it is plain.
///
/// The opener's first byte shows whether the stream is encrypted. The acceptor encrypts its replies
/// only if the opener encrypts.
///
/// Each direction has its own key, derived from the random session IDs of both sides, so records
/// can't be replayed on another stream. The exception is the hello, the opener's first record,
/// which is sent before the acceptor has replied. An attacker can replay a hello, but only to a
/// node that doesn't remember that hello, and only once.
package struct SealedStream {
  let isOpener: Bool
  private(set) var state: State
  /// The bytes received so far of an incomplete head or record.
  private var incoming: [UInt8] = []
  /// Outgoing frames that must wait until the handshake allows sending.
  private var pendingFrames: [[UInt8]] = []
  private var writeTracker = PayloadWriteTracker()

  enum State {
    /// An inbound stream that has not received its first byte.
    case undecided
    case plain
    /// An outbound stream that has not sent anything.
    case unopened
    /// An outbound stream that has sent its hello.
    case awaitingAnswer(SealHead)
    /// The peer's head has arrived; its first record must prove that it has the key.
    case awaitingFirstRecord(StreamKeys, SealHead)
    case sealed(StreamKeys)
  }

  package init(isOpener: Bool) {
    self.isOpener = isOpener
    state = isOpener ? .unopened : .undecided
  }

  /// Whether outgoing frames are waiting for the handshake.
  package var hasPendingFrames: Bool { !pendingFrames.isEmpty }

  /// Records that `count` bytes were written to the socket; returns how many of them were payload.
  package mutating func recordWritten(_ count: Int) -> Int { writeTracker.recordWritten(count) }
}

// MARK: Sending
extension SealedStream {
  /// Returns the chunks to write for one of the engine's frames; none if the frame has to wait.
  package mutating func send(
    _ frame: [UInt8],
    as sender: MemberKey,
    _ sealing: NodeSealing
  ) throws(SealFault) -> [[UInt8]] {
    switch state {
    case .undecided, .awaitingAnswer, .awaitingFirstRecord:
      pendingFrames.append(frame)
      return []
    case .plain:
      guard sealing.mode != .require else { throw .plain }
      return [frame]
    case .unopened:
      guard sealing.mode != .accept else {
        state = .plain
        return [frame]
      }
      return try sealHello(frame, as: sender, sealing)
    case .sealed(var keys):
      defer { state = .sealed(keys) }
      guard sealing.sealer.keys.all.contains(keys.key) else { throw .unknownKey }
      return try seal(frame, &keys, sealing)
    }
  }

  /// Seals the hello, the only frame that an opener sends before the peer has replied.
  private mutating func sealHello(
    _ frame: [UInt8],
    as sender: MemberKey,
    _ sealing: NodeSealing
  ) throws(SealFault) -> [[UInt8]] {
    guard frame.count <= Seal.firstRecordLimit else { throw .malformed }
    // Use the sender that the hello names. The head must match the hello, even if this node's
    // member key has changed since.
    let sender = Self.helloSender(frame.span) ?? sender
    let head = sealing.nextStreamHead(.opening, sealing.sealer.keys.primary, sender)
    var direction = try StreamKeys.Direction(.opening, head, [head], sealing)
    var bytes: [UInt8] = []
    head.write(to: &bytes)
    try direction.seal(frame.span, into: &bytes)
    writeTracker.append(before: bytes.count - frame.count - Seal.tagSize, frame.count)
    sealing.metrics.withLock { $0.recordsSealed += 1 }
    state = .awaitingAnswer(head)
    return [bytes]
  }

  private mutating func seal(
    _ frame: [UInt8],
    _ keys: inout StreamKeys,
    _ sealing: NodeSealing
  ) throws(SealFault) -> [[UInt8]] {
    var records: [[UInt8]] = []
    var start = 0
    while start < frame.count {
      let limit = keys.outgoing.nextLimit
      let end = min(frame.count, start + limit)
      var bytes: [UInt8] = []
      bytes.reserveCapacity(SealHead.size + Seal.lengthPrefixSize + end - start + Seal.tagSize)
      if let head = keys.unsentHead.take() { head.write(to: &bytes) }
      try keys.outgoing.seal(frame.span.extracting(start..<end), into: &bytes)
      writeTracker.append(before: bytes.count - (end - start) - Seal.tagSize, end - start)
      records.append(bytes)
      start = end
    }
    sealing.metrics.withLock { $0.recordsSealed += records.count }
    return records
  }

  /// Returns the sender that a hello frame names; nil if the frame is not a hello.
  private static func helloSender(_ frame: Span<UInt8>) -> MemberKey? {
    // Skip the frame header and the hello's magic, versions, purpose, label and instance.
    let offset = FrameKind.headerSize + 16
    guard frame.count >= offset + 8, frame[0] == FrameKind.hello.rawValue else { return nil }
    return MemberKey(rawValue: SealHead.readInteger(frame, at: offset, size: 8))
  }
}

// MARK: Receiving
extension SealedStream {
  /// Decrypts received bytes into `plain`, and appends chunks that can now be sent to `answers`.
  package mutating func receive(
    _ bytes: Span<UInt8>,
    as localKey: MemberKey,
    _ opener: inout PacketOpener,
    _ sealing: NodeSealing,
    into plain: inout [UInt8],
    answers: inout [[UInt8]]
  ) throws(SealFault) {
    var offset = 0
    while offset < bytes.count {
      switch state {
      case .undecided where incoming.isEmpty && bytes[offset] != SealHead.magic:
        guard sealing.mode != .require else {
          // Keys wouldn't help another kind of client, such as an HTTPS probe.
          throw bytes[offset] == FrameKind.hello.rawValue ? .plain : .malformed
        }
        state = .plain
        answers += pendingFrames
        pendingFrames = []
      case .plain:
        guard sealing.mode != .require else { throw .plain }
        plain.append(bytes.extracting(offset...))
        return
      case .unopened: throw .malformed
      case .undecided:
        guard incoming.fill(to: SealHead.size, bytes, &offset) else { return }
        try handleOpening(as: localKey, opener: &opener, sealing)
      case .awaitingAnswer(let opening):
        guard incoming.fill(to: SealHead.size, bytes, &offset) else { return }
        try handleAnswer(to: opening, sealing)
      case .awaitingFirstRecord(var keys, let head):
        guard try fillRecord(keys.incoming.nextLimit, bytes, &offset) else { return }
        let start = plain.count
        try open(&keys, sealing, into: &plain)
        try finishHandshake(&keys, head, plain.span.extracting(start...), &opener, sealing)
        state = .sealed(keys)
        for frame in pendingFrames { answers += try send(frame, as: localKey, sealing) }
        pendingFrames = []
      case .sealed(var keys):
        guard sealing.sealer.keys.all.contains(keys.key) else { throw .unknownKey }
        guard try fillRecord(keys.incoming.nextLimit, bytes, &offset) else { return }
        defer { state = .sealed(keys) }
        try open(&keys, sealing, into: &plain)
      }
    }
  }

  /// Handles the opener's head and derives the keys; the peer is not authenticated yet.
  private mutating func handleOpening(
    as localKey: MemberKey,
    opener: inout PacketOpener,
    _ sealing: NodeSealing
  ) throws(SealFault) {
    let opening = try SealHead.read(incoming.span, .opening)
    guard sealing.sealer.keys.all.contains(opening.key) else { throw .unknownKey }
    guard opener.isFresh(stream: opening) else { throw .replayed }
    incoming.removeAll(keepingCapacity: true)
    let answer = sealing.nextStreamHead(.answer, opening.key, localKey)
    let keys = StreamKeys(
      key: opening.key,
      outgoing: try .init(.answerer, answer, [opening, answer], sealing),
      incoming: try .init(.opening, opening, [opening], sealing),
      unsentHead: answer
    )
    state = .awaitingFirstRecord(keys, opening)
  }

  /// Handles the acceptor's head and derives the keys for both directions.
  private mutating func handleAnswer(
    to opening: SealHead,
    _ sealing: NodeSealing
  ) throws(SealFault) {
    let answer = try SealHead.read(incoming.span, .answer)
    guard answer.key == opening.key else { throw .malformed }
    incoming.removeAll(keepingCapacity: true)
    let keys = StreamKeys(
      key: opening.key,
      outgoing: try .init(.opener, opening, [opening, answer], sealing),
      incoming: try .init(.answerer, answer, [opening, answer], sealing),
      unsentHead: nil
    )
    state = .awaitingFirstRecord(keys, answer)
  }

  /// Finishes the handshake after the peer's first record was decrypted.
  ///
  /// The acceptor checks for a replay, verifies the sender and switches to the opener's main key.
  private mutating func finishHandshake(
    _ keys: inout StreamKeys,
    _ head: SealHead,
    _ hello: Span<UInt8>,
    _ opener: inout PacketOpener,
    _ sealing: NodeSealing
  ) throws(SealFault) {
    guard !isOpener else { return }
    try opener.recordStream(head)
    guard Self.helloSender(hello) == head.sender, let answer = keys.unsentHead else {
      throw .senderMismatch
    }
    keys.incoming = try .init(.opener, head, [head, answer], sealing)
  }

  private mutating func open(
    _ keys: inout StreamKeys,
    _ sealing: NodeSealing,
    into plain: inout [UInt8]
  ) throws(SealFault) {
    var record: [UInt8] = []
    swap(&record, &incoming)
    try keys.incoming.open(record.span.extracting(Seal.lengthPrefixSize...), into: &plain)
    record.removeAll(keepingCapacity: true)
    swap(&record, &incoming)
    sealing.metrics.withLock { $0.recordsOpened += 1 }
  }

  /// Buffers the bytes of one record, and returns whether it is complete.
  ///
  /// The record's length is validated before its body is buffered.
  private mutating func fillRecord(
    _ limit: Int,
    _ bytes: Span<UInt8>,
    _ offset: inout Int
  ) throws(SealFault) -> Bool {
    guard incoming.fill(to: Seal.lengthPrefixSize, bytes, &offset) else { return false }
    let size = Int(incoming[0]) | Int(incoming[1]) << 8
    guard size > Seal.tagSize, size <= limit + Seal.tagSize else { throw .malformed }
    return incoming.fill(to: Seal.lengthPrefixSize + size, bytes, &offset)
  }
}

/// The ciphers and record counters for both directions of a sealed stream.
struct StreamKeys {
  let key: SealingKeyID
  var outgoing: Direction
  var incoming: Direction
  /// The head that must be sent before the first record.
  var unsentHead: SealHead?

  /// One direction of the stream; its records are numbered from zero.
  struct Direction {
    private let cipher: any PacketCipher
    /// The data that each record authenticates: this direction's head and the cluster's label.
    private let associatedData: [UInt8]
    private var number: UInt64 = 0
    private let followsHello: Bool

    init(
      _ use: Seal.Use,
      _ head: SealHead,
      _ heads: [SealHead],
      _ sealing: NodeSealing
    ) throws(SealFault) {
      let context = Seal.context(use, label: sealing.label, heads)
      guard let cipher = sealing.sealer.makeCipher(for: head.key, context: context) else {
        throw .unknownKey
      }
      self.cipher = cipher
      followsHello = use == .opener
      var headBytes: [UInt8] = []
      head.write(to: &headBytes)
      self.associatedData = headBytes + sealing.label
    }

    /// The maximum plaintext size of the next record; smaller until the sender is authenticated.
    var nextLimit: Int {
      number == 0 && !followsHello ? Seal.firstRecordLimit : Seal.recordLimit
    }

    mutating func seal(_ plain: Span<UInt8>, into bytes: inout [UInt8]) throws(SealFault) {
      guard number < Seal.sessionLimit else { throw .malformed }
      let size = UInt64(plain.count + Seal.tagSize)
      bytes.appendFixed(size, size: Seal.lengthPrefixSize)
      let isSealed = cipher.seal(
        plain,
        number: number,
        authenticating: associatedData.span,
        into: &bytes
      )
      guard isSealed else { throw .unknownKey }
      number += 1
    }

    mutating func open(_ record: Span<UInt8>, into plain: inout [UInt8]) throws(SealFault) {
      let isOpened = cipher.open(
        record,
        number: number,
        authenticating: associatedData.span,
        into: &plain
      )
      guard isOpened else { throw .badTag }
      number += 1
    }
  }
}

/// Converts counts of bytes written to the socket into counts of the engine's payload bytes.
struct PayloadWriteTracker {
  private var records: [(before: Int, plain: Int)] = []
  private var firstIndex = 0
  /// The number of bytes of the first record that were already written.
  private var written = 0

  /// Tracks a queued record that has `before` header bytes, `plain` payload bytes and a tag.
  mutating func append(before: Int, _ plain: Int) {
    records.append((before, plain))
  }

  /// Returns how many of the next `count` written bytes are payload.
  ///
  /// If no record is queued, all bytes count as payload.
  mutating func recordWritten(_ count: Int) -> Int {
    var rest = count
    var plain = 0
    while rest > 0, firstIndex < records.count {
      let record = records[firstIndex]
      let size = record.before + record.plain + Seal.tagSize
      let step = min(rest, size - written)
      let done = min(max(written - record.before, 0), record.plain)
      plain += min(max(written + step - record.before, 0), record.plain) - done
      rest -= step
      written += step
      guard written == size else { break }
      written = 0
      firstIndex += 1
    }
    if firstIndex == records.count || firstIndex >= 64 {
      records.removeFirst(firstIndex)
      firstIndex = 0
    }
    return plain + rest
  }
}
