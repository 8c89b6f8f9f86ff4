/// Manages a node's streams: their buffers, deadlines and limits, and the driver's next actions.
///
/// This type doesn't interpret messages. As a collection, it lists the open streams, oldest first.
struct Streams: Sendable {
  private struct Entry: Sendable {
    var session: StreamSession
    var incoming = IncomingMessages()
    var outgoing = OutgoingMessages()
  }

  /// How a stream ends.
  enum CloseMode: Sendable {
    /// The driver flushes the queue and closes the connection gracefully.
    case finish
    /// The driver resets the connection.
    case abort
    /// The driver reported the close, so no action is needed.
    case alreadyClosed
    /// The connection stays open, but is silent and needs no buffers or deadline.
    case keepOpen
  }

  private var entries: [Entry] = []
  private var actions = Queue<StreamAction>()
  private var lastID: UInt64 = 0
  private let timeout: TimeAmount
  private let queueLimit: Int
  private let memoryLimit: Int
  /// The maximum size of a message in a state exchange; all other messages fit in one frame.
  private let messageLimit: Int

  /// How many bytes a stream must transfer to extend its deadline without completing a message.
  static let progressSize = 16_384

  init(_ configuration: GossipConfiguration) {
    timeout = TimeAmount(configuration.streamTimeout)
    queueLimit = configuration.streamQueueLimit
    memoryLimit = configuration.streamMemoryLimit
    messageLimit = FrameKind.sizeLimit + configuration.valueSizeLimit + configuration.keySizeLimit
  }

  var inboundCount: Int { count(where: \.isInbound) }
  var outboundCount: Int { count(where: \.owner.sharesOutboundLimit) }

  var nextDue: Instant { entries.reduce(.never) { Swift.min($0, $1.session.deadline) } }

  func find(_ id: StreamID) -> StreamSession? { index(of: id).map { entries[$0].session } }

  func isOpen(_ id: StreamID) -> Bool { index(of: id) != nil }

  mutating func nextAction() -> StreamAction? { actions.next() }

  private func index(of id: StreamID) -> Int? { entries.lastIndex { $0.session.id == id } }

  private mutating func update(_ id: StreamID, _ change: (inout Entry) -> Void) {
    if let index = index(of: id) { change(&entries[index]) }
  }
}

extension Streams: RandomAccessCollection {
  var startIndex: Int { entries.startIndex }
  var endIndex: Int { entries.endIndex }

  subscript(index: Int) -> StreamSession {
    @inline(__always) _read { yield entries[index].session }
  }
}

// MARK: Lifecycle

extension Streams {
  /// Adds a stream and, unless it is inbound, asks the driver to connect.
  mutating func add(
    _ purpose: StreamPurpose,
    with endpoint: Endpoint,
    peer: MemberKey? = nil,
    for owner: StreamOwner,
    deadline: Instant? = nil,
    now: Instant
  ) -> StreamID {
    let session = StreamSession(
      id: makeID(),
      owner: owner,
      endpoint: endpoint,
      purpose: purpose,
      phase: owner == .peer ? .handshake : .connecting,
      peer: peer,
      deadline: deadline ?? now.advanced(by: timeout),
      progressAt: now
    )
    entries.append(Entry(session: session))
    if !session.isInbound { actions.append(.open(session.id, endpoint)) }
    return session.id
  }

  /// Rejects an inbound connection without storing any state; resets it if `reason` is nil.
  mutating func reject(reason: RefusalCode?) -> StreamID {
    let id = makeID()
    if let reason {
      actions.append(.send(id, FrameKind.refusal.frame([reason.rawValue], isContinued: false)))
    }
    actions.append(reason == nil ? .abort(id) : .finish(id))
    return id
  }

  private mutating func makeID() -> StreamID {
    lastID += 1
    return StreamID(rawValue: lastID)
  }

  /// Queues an outbound stream's hello, ahead of the messages that were queued while connecting.
  mutating func beginHandshake(_ hello: [UInt8], on id: StreamID) {
    update(id) {
      $0.session.phase = .handshake
      $0.outgoing.frames.insert(contentsOf: FrameKind.hello.frames(hello), at: 0)
    }
  }

  /// Records the identity and purpose from the peer's hello.
  mutating func identify(_ peer: MemberID, _ purpose: StreamPurpose, on id: StreamID) {
    update(id) {
      $0.session.peer = MemberKey(peer)
      $0.session.peerID = peer
      if $0.session.isInbound { $0.session.purpose = purpose }
    }
  }

  mutating func begin(_ phase: StreamSession.Phase, on id: StreamID) {
    update(id) { [messageLimit] in
      $0.session.phase = phase
      if phase == .exchanging { $0.incoming.assembler.messageLimit = messageLimit }
    }
  }

  mutating func recordProgress(at time: Instant, on id: StreamID) {
    update(id) { $0.session.progressAt = time }
  }

  /// Closes a stream and returns its session, or nil if it was already closed.
  @discardableResult
  mutating func close(_ id: StreamID, _ mode: CloseMode) -> StreamSession? {
    guard let index = index(of: id) else { return nil }
    switch mode {
    case .finish: actions.append(.finish(id))
    case .abort: actions.append(.abort(id))
    case .keepOpen: actions.append(.keepOpen(id))
    case .alreadyClosed: break
    }
    return entries.remove(at: index).session
  }

  mutating func abort(keptOpen id: StreamID) { actions.append(.abort(id)) }

  mutating func abortAll(where shouldAbort: (StreamSession) -> Bool) {
    for session in self where shouldAbort(session) { close(session.id, .abort) }
  }

  /// Moves a stream's deadline to `time`, if that is later.
  mutating func keep(_ id: StreamID, until time: Instant) {
    guard let index = entries.firstIndex(where: { $0.session.id == id }) else { return }
    entries[index].session.deadline = Swift.max(entries[index].session.deadline, time)
  }

  private mutating func extendDeadline(_ index: Int, now: Instant) {
    entries[index].outgoing.writtenSinceProgress = 0
    entries[index].incoming.readSinceProgress = 0
    guard !entries[index].session.purpose.hasFixedDeadline else { return }
    entries[index].session.deadline = now.advanced(by: timeout)
  }
}

// MARK: Reading

extension Streams {
  /// The total size of all incomplete messages, in bytes.
  var bufferedSize: Int { entries.reduce(0) { $0 + $1.incoming.assembler.bufferedSize } }

  /// Consumes `bytes` from `offset` up to the end of the next message, and returns that message.
  mutating func read(
    _ bytes: Span<UInt8>,
    _ offset: inout Int,
    on id: StreamID,
    now: Instant
  ) throws(MalformedDatagram) -> (kind: FrameKind, payload: [UInt8])? {
    guard let index = index(of: id) else { return nil }
    let start = offset
    let message = try entries[index].incoming.assembler.next(bytes, &offset)
    entries[index].incoming.readSinceProgress += offset - start
    // Don't extend the deadline for a trickle of bytes, or for a peer that writes but never reads.
    // The data queued for such a peer uses memory that other streams need.
    let outgoing = entries[index].outgoing
    if outgoing.queuedSize == 0 || outgoing.writtenSinceProgress > 0,
      message != nil || entries[index].incoming.readSinceProgress >= Self.progressSize
    {
      extendDeadline(index, now: now)
    }
    guard let message else { return nil }
    entries[index].incoming.incompleteSince = nil
    if entries[index].session.peerID != nil { entries[index].session.receivedCount += 1 }
    return message
  }

  /// Returns whether a stream's incomplete message is larger than a frame, and if so, records when
  /// that first happened.
  mutating func recordIncomplete(on id: StreamID, now: Instant) -> Bool {
    guard let index = index(of: id),
      entries[index].incoming.assembler.bufferedSize > FrameKind.sizeLimit
    else { return false }
    entries[index].incoming.incompleteSince = entries[index].incoming.incompleteSince ?? now
    return true
  }

  /// The stream whose large message has been incomplete the longest, or nil if the buffers are
  /// within the memory limit.
  var evictionCandidate: StreamID? {
    guard bufferedSize > Swift.max(memoryLimit, messageLimit) else { return nil }
    let oldest = entries.min {
      ($0.incoming.incompleteSince ?? .never) < ($1.incoming.incompleteSince ?? .never)
    }
    return oldest?.incoming.incompleteSince == nil ? nil : oldest?.session.id
  }
}

// MARK: Writing

extension Streams {
  /// The number of unsent bytes on all streams.
  var unsentSize: Int { entries.reduce(0) { $0 + $1.outgoing.unsentSize } }

  /// The streams that are waiting for `unsentSize` to drop below the memory limit.
  var throttled: [StreamID] { entries.compactMap { $0.outgoing.isThrottled ? $0.session.id : nil } }

  /// Returns whether the driver has bytes for a stream that the socket hasn't accepted yet.
  func isBlocked(_ id: StreamID) -> Bool {
    index(of: id).map { entries[$0].outgoing.queuedSize } != 0
  }

  /// Returns whether a stream's queue has room, and all queues together are less than half full.
  ///
  /// Bulk data gets half of a queue, so that it doesn't crowd out receipts.
  func hasSpareCapacity(on id: StreamID, isBulk: Bool) -> Bool {
    guard let index = index(of: id), unsentSize < memoryLimit / 2 else { return false }
    return entries[index].outgoing.unsentSize < queueLimit / (isBulk ? 2 : 1)
  }

  /// Returns whether another large message may be queued, and throttles the stream if not.
  ///
  /// Without this limit, peers that don't read could exhaust the memory.
  mutating func requestCapacity(on id: StreamID) -> Bool {
    let hasCapacity = unsentSize < memoryLimit
    update(id) { $0.outgoing.isThrottled = !hasCapacity }
    return hasCapacity
  }

  mutating func enqueue(_ kind: FrameKind, _ payload: [UInt8] = [], on id: StreamID) {
    enqueue(frames: kind.frames(payload), on: id)
  }

  /// Queues the frames of one message.
  mutating func enqueue(frames: [[UInt8]], on id: StreamID) {
    update(id) {
      $0.session.sentCount += 1
      $0.outgoing.frames += frames
    }
  }

  /// Hands queued messages to the driver, up to the queue limit.
  ///
  /// Returns whether the driver's queue can accept more.
  mutating func flush(_ id: StreamID, _ metrics: inout GossipMetrics) -> Bool {
    guard let index = index(of: id), entries[index].session.phase != .connecting else {
      return false
    }
    while entries[index].outgoing.queuedSize + FrameKind.sizeLimit <= queueLimit {
      guard !entries[index].outgoing.frames.isEmpty else { return true }
      let frame = entries[index].outgoing.frames.removeFirst()
      entries[index].outgoing.queuedSize += frame.count
      metrics.streamQueuePeak = Swift.max(
        metrics.streamQueuePeak,
        entries[index].outgoing.queuedSize
      )
      metrics.streamBytesOut += frame.count
      actions.append(.send(id, frame))
    }
    return false
  }

  /// Records that the socket accepted `count` bytes.
  mutating func recordWritten(_ count: Int, on id: StreamID, now: Instant) {
    guard let index = index(of: id) else { return }
    let queued = entries[index].outgoing.queuedSize
    precondition(count <= queued, "\(count) of \(queued) written")
    entries[index].outgoing.queuedSize -= count
    entries[index].outgoing.writtenSinceProgress += count
    // A peer that reads only a few bytes at a time doesn't extend the deadline.
    if count == queued || entries[index].outgoing.writtenSinceProgress >= Self.progressSize {
      extendDeadline(index, now: now)
    }
  }
}

extension Streams {
  func verifyMemory() throws(BrokenInvariant) {
    for entry in entries {
      let queued = entry.outgoing.queuedSize
      try require(queued <= queueLimit, "\(queued) bytes queued on a stream")
    }
    // Each stream may buffer one extra frame, and the last message queued may overshoot the limit.
    let slack = count * FrameKind.sizeLimit
    try require(
      bufferedSize <= Swift.max(memoryLimit, messageLimit) + slack,
      "\(bufferedSize) bytes of unfinished messages"
    )
    try require(unsentSize <= memoryLimit + messageLimit + slack, "\(unsentSize) bytes unsent")
  }
}

extension StreamPurpose {
  /// Whether the stream's deadline stays the same regardless of traffic.
  var hasFixedDeadline: Bool { self == .ping || self == .inquiry || self == .liveness }
}
