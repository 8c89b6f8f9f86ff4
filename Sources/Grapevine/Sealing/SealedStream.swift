package import GrapevineCore
import GrapevineTransport

/// The encryption layer of one stream: its handshake and records, or pass-through if it is plain.
///
/// The opener's first byte shows whether the stream is encrypted, and the acceptor replies the same
/// way. Each direction has its own key, derived from the random session IDs of both sides. The
/// exception is the opener's first record, its hello, which is sent before the acceptor has
/// replied. So an attacker can replay only the hello, and only once to a node that doesn't remember
/// it.
package struct SealedStream {
  let isOpener: Bool
  private(set) var state: State
  /// The bytes received so far of an incomplete head or record.
  private var incoming: [UInt8] = []
  /// Outgoing frames that must wait until the handshake allows sending.
  private var held: [[UInt8]] = []
  private var ledger = WriteLedger()

  enum State {
    /// An inbound stream that has not received its first byte.
    case undecided
    case plain
    /// An outbound stream that has not sent anything.
    case unopened
    /// An outbound stream that has sent its hello.
    case greeted(SealHead)
    /// The peer's head has arrived; its first record must prove that it has the key.
    case headed(StreamKeys, SealHead)
    case sealed(StreamKeys)
  }

  package init(isOpener: Bool) {
    self.isOpener = isOpener
    state = isOpener ? .unopened : .undecided
  }

  /// Whether outgoing frames are waiting for the handshake.
  package var isHolding: Bool { !held.isEmpty }

  /// Records that `count` bytes were written to the socket; returns how many of them were payload.
  package mutating func noteWritten(_ count: Int) -> Int { ledger.noteWritten(count) }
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
    case .undecided, .greeted, .headed:
      held.append(frame)
      return []
    case .plain:
      guard sealing.mode != .require else { throw .plain }
      return [frame]
    case .unopened:
      guard sealing.mode != .accept else {
        state = .plain
        return [frame]
      }
      return try greet(frame, as: sender, sealing)
    case .sealed(var keys):
      defer { state = .sealed(keys) }
      guard sealing.sealer.keys.all.contains(keys.key) else { throw .unknownKey }
      return try seal(frame, &keys, sealing)
    }
  }

  /// Seals the hello, the only frame that an opener sends before the peer has replied.
  private mutating func greet(
    _ frame: [UInt8],
    as sender: MemberKey,
    _ sealing: NodeSealing
  ) throws(SealFault) -> [[UInt8]] {
    guard frame.count <= Seal.firstRecordLimit else { throw .malformed }
    // The head must match the hello, even if this node has a new member key by now.
    let sender = Self.greeter(frame.span) ?? sender
    let head = sealing.nextStreamHead(.opening, sealing.sealer.keys.primary, sender)
    var direction = try StreamKeys.Direction(.opening, head, [head], sealing)
    var bytes: [UInt8] = []
    head.write(to: &bytes)
    try direction.seal(frame.span, into: &bytes)
    ledger.append(before: bytes.count - frame.count - Seal.tagSize, frame.count)
    sealing.metrics.withLock { $0.recordsSealed += 1 }
    state = .greeted(head)
    return [bytes]
  }

  private mutating func seal(
    _ frame: [UInt8],
    _ keys: inout StreamKeys,
    _ sealing: NodeSealing
  ) throws(SealFault) -> [[UInt8]] {
    var pieces: [[UInt8]] = []
    var start = 0
    while start < frame.count {
      let limit = keys.outgoing.nextLimit
      let end = min(frame.count, start + limit)
      var bytes: [UInt8] = []
      bytes.reserveCapacity(SealHead.size + Seal.recordHeadSize + end - start + Seal.tagSize)
      if let head = keys.unsentHead.take() { head.write(to: &bytes) }
      try keys.outgoing.seal(frame.span.extracting(start..<end), into: &bytes)
      ledger.append(before: bytes.count - (end - start) - Seal.tagSize, end - start)
      pieces.append(bytes)
      start = end
    }
    sealing.metrics.withLock { $0.recordsSealed += pieces.count }
    return pieces
  }

  /// Returns the sender that a hello frame names; nil if the frame is not a hello.
  private static func greeter(_ frame: Span<UInt8>) -> MemberKey? {
    // Skip the frame header and the hello's magic, versions, purpose, label and instance.
    let offset = FrameKind.headerSize + 16
    guard frame.count >= offset + 8, frame[0] == FrameKind.hello.rawValue else { return nil }
    return MemberKey(rawValue: SealHead.number(frame, at: offset, size: 8))
  }
}

// MARK: Receiving
extension SealedStream {
  /// Decrypts received bytes into `plain`, and appends chunks that can now be sent to `answers`.
  package mutating func receive(
    _ bytes: Span<UInt8>,
    as own: MemberKey,
    _ opener: inout PacketOpener,
    _ sealing: NodeSealing,
    into plain: inout [UInt8],
    answers: inout [[UInt8]]
  ) throws(SealFault) {
    var offset = 0
    while offset < bytes.count {
      switch state {
      case .undecided where incoming.isEmpty && bytes[offset] != SealHead.magic:
        guard sealing.mode != .require else { throw .plain }
        state = .plain
        answers += held
        held = []
      case .plain:
        guard sealing.mode != .require else { throw .plain }
        plain.append(bytes.extracting(offset...))
        return
      case .unopened: throw .malformed
      case .undecided:
        guard incoming.fill(to: SealHead.size, bytes, &offset) else { return }
        try takeOpening(as: own, opener: &opener, sealing)
      case .greeted(let opening):
        guard incoming.fill(to: SealHead.size, bytes, &offset) else { return }
        try takeAnswer(to: opening, sealing)
      case .headed(var keys, let head):
        guard try fillRecord(keys.incoming.nextLimit, bytes, &offset) else { return }
        let start = plain.count
        try open(&keys, sealing, into: &plain)
        try confirm(&keys, head, plain.span.extracting(start...), &opener, sealing)
        state = .sealed(keys)
        for frame in held { answers += try send(frame, as: own, sealing) }
        held = []
      case .sealed(var keys):
        guard sealing.sealer.keys.all.contains(keys.key) else { throw .unknownKey }
        guard try fillRecord(keys.incoming.nextLimit, bytes, &offset) else { return }
        defer { state = .sealed(keys) }
        try open(&keys, sealing, into: &plain)
      }
    }
  }

  /// Handles the opener's head and derives the keys; the peer is not authenticated yet.
  private mutating func takeOpening(
    as own: MemberKey,
    opener: inout PacketOpener,
    _ sealing: NodeSealing
  ) throws(SealFault) {
    let opening = try SealHead.read(incoming.span, .opening)
    guard sealing.sealer.keys.all.contains(opening.key) else { throw .unknownKey }
    guard opener.isFresh(stream: opening) else { throw .replayed }
    incoming.removeAll(keepingCapacity: true)
    let answer = sealing.nextStreamHead(.answer, opening.key, own)
    let keys = StreamKeys(
      key: opening.key,
      outgoing: try .init(.answerer, answer, [opening, answer], sealing),
      incoming: try .init(.opening, opening, [opening], sealing),
      unsentHead: answer
    )
    state = .headed(keys, opening)
  }

  /// Handles the acceptor's head and derives the keys for both directions.
  private mutating func takeAnswer(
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
    state = .headed(keys, answer)
  }

  /// Finishes the handshake after the peer's first record was decrypted.
  ///
  /// The acceptor checks for a replay, verifies the sender and switches to the opener's main key.
  private mutating func confirm(
    _ keys: inout StreamKeys,
    _ head: SealHead,
    _ greeting: Span<UInt8>,
    _ opener: inout PacketOpener,
    _ sealing: NodeSealing
  ) throws(SealFault) {
    guard !isOpener else { return }
    try opener.noteStream(head)
    guard Self.greeter(greeting) == head.sender, let answer = keys.unsentHead else {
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
    try keys.incoming.open(record.span.extracting(Seal.recordHeadSize...), into: &plain)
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
    guard incoming.fill(to: Seal.recordHeadSize, bytes, &offset) else { return false }
    let size = Int(incoming[0]) | Int(incoming[1]) << 8
    guard size > Seal.tagSize, size <= limit + Seal.tagSize else { throw .malformed }
    return incoming.fill(to: Seal.recordHeadSize + size, bytes, &offset)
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
    private let associated: [UInt8]
    private var number: UInt64 = 0
    private let isOpeners: Bool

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
      isOpeners = use == .opener
      var associated: [UInt8] = []
      head.write(to: &associated)
      self.associated = associated + sealing.label
    }

    /// The maximum plaintext size of the next record; smaller until the sender is authenticated.
    var nextLimit: Int {
      number == 0 && !isOpeners ? Seal.firstRecordLimit : Seal.recordLimit
    }

    mutating func seal(_ plain: Span<UInt8>, into bytes: inout [UInt8]) throws(SealFault) {
      guard number < Seal.sessionLimit else { throw .malformed }
      let size = UInt64(plain.count + Seal.tagSize)
      bytes.appendFixed(size, size: Seal.recordHeadSize)
      let isSealed = cipher.seal(
        plain,
        number: number,
        authenticating: associated.span,
        into: &bytes
      )
      guard isSealed else { throw .unknownKey }
      number += 1
    }

    mutating func open(_ record: Span<UInt8>, into plain: inout [UInt8]) throws(SealFault) {
      let isOpened = cipher.open(
        record,
        number: number,
        authenticating: associated.span,
        into: &plain
      )
      guard isOpened else { throw .badTag }
      number += 1
    }
  }
}

/// Converts counts of bytes written to the socket into counts of the engine's payload bytes.
struct WriteLedger {
  private var records: [(before: Int, plain: Int)] = []
  private var firstIndex = 0
  /// The number of bytes of the first record that were already written.
  private var written = 0

  /// Records a queued record of `before` header bytes, `plain` payload bytes and a tag.
  mutating func append(before: Int, _ plain: Int) {
    records.append((before, plain))
  }

  /// Returns how many of the next `count` written bytes are payload; all, if no record is queued.
  mutating func noteWritten(_ count: Int) -> Int {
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
