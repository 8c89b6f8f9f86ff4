/// Holds the calls and responses for one member until their turn, and keeps their timeouts current.
///
/// A message in the log must be sent, because later ones build on its offset. Here it can still be
/// skipped.
struct CallQueue: Sendable {
  /// How long somebody waits for a message, and what must precede it.
  struct Term: Sendable {
    let deadline: Instant
    /// The call, or nil for a response.
    let call: CallID?
    /// A message that is sent or skipped together with the call, or no bytes.
    let preamble: [UInt8]
    /// The start of the message, which is kept apart so that the payload needn't be copied.
    let head: [UInt8]

    var messageCount: Int { preamble.isEmpty ? 1 : 2 }
    /// The bytes that the log needs in addition to the payload.
    var extraLength: Int { messageCount * MessageLog.lengthSize + preamble.count + head.count }
    /// The memory that the messages need in addition to the payload, in bytes.
    var overhead: Int { messageCount * MessageLog.overhead + preamble.count + head.count }
  }

  private var waiting: ArraySlice<(bytes: [UInt8], term: Term, queuedAt: Instant)> = []
  /// The calls in the log, with the offsets at which they begin.
  private var logged: ArraySlice<(offset: UInt64, term: Term)> = []
  /// The calls of both lists that haven't been withdrawn.
  private var wantedCalls: Set<CallID> = []
  private var shedder: LoadShedder = LoadShedder()
  /// The bytes that the waiting messages would add to the log.
  private(set) var length: Int = 0
  private(set) var count: Int = 0
  private(set) var skippedCount: UInt64 = 0
  /// The latest deadline of any response.
  private(set) var respondsUntil: Instant = .zero

  /// The bytes of a call in the log, up to the end of its timeout.
  private static var headSize: UInt64 { UInt64(MessageLog.lengthSize + CallMessage.headerSize) }

  /// The memory that the waiting messages use, in bytes.
  var size: Int { length + count * (MessageLog.overhead - MessageLog.lengthSize) }

  mutating func append(_ bytes: [UInt8], _ term: Term, now: Instant) {
    waiting.append((bytes, term, now))
    length += term.extraLength + bytes.count
    count += term.messageCount
    guard let call = term.call else { return respondsUntil = max(respondsUntil, term.deadline) }
    wantedCalls.insert(call)
  }

  mutating func withdraw(_ call: CallID) { wantedCalls.remove(call) }

  /// Moves messages to the log until it reaches `end`, and skips those that would be too late.
  mutating func fill(_ log: inout MessageLog, upTo end: UInt64, now: Instant) {
    while log.end.offset < end, let (bytes, term, queuedAt) = waiting.first {
      guard shedder.admits(queuedAt: queuedAt, deadline: deadline(of: term), now: now) else {
        skipFirst()
        continue
      }
      if !term.preamble.isEmpty { log.append(term.preamble, at: now) }
      if term.call != nil { logged.append((log.end.offset, term)) }
      log.append(bytes, after: term.head, at: now)
      removeFirst()
    }
  }

  /// Frees the oldest messages that nobody waits for, and forgets the calls that the log has lost.
  mutating func trim(to log: borrowing MessageLog, now: Instant) {
    while let (_, term, queuedAt) = waiting.first, deadline(of: term) <= now {
      shedder.recordTimeout(after: deadline(of: term).since(queuedAt))
      skipFirst()
    }
    while let first = logged.first, first.offset < log.first.offset {
      if let call = logged.removeFirst().term.call { withdraw(call) }
    }
    if logged.isEmpty { logged = [] }
    wantedCalls.releaseSpareCapacity()
  }

  /// Writes the time that each call has left into the segment `range`, at the end of `bytes`.
  ///
  /// A segment that would end inside the head of a call ends before it. Otherwise the receiver
  /// could combine two halves from different times.
  func stamp(_ range: Range<UInt64>, in bytes: inout [UInt8], now: Instant) {
    let (start, end) = (range.lowerBound, range.upperBound)
    for (offset, term) in logged[logged.partitionPoint { $0.offset >= start }...] {
      guard offset + Self.headSize <= end else {
        if start < offset, offset < end { bytes.removeLast(Int(end - offset)) }
        return
      }
      let index = bytes.count - Int(end - offset) + MessageLog.lengthSize
      CallMessage.setTimeout(deadline(of: term).since(now), in: &bytes, at: index)
    }
  }

  private func deadline(of term: Term) -> Instant {
    term.call.map(wantedCalls.contains) == false ? .zero : term.deadline
  }

  private mutating func skipFirst() {
    let term = removeFirst()
    if let call = term.call { withdraw(call) }
    skippedCount += UInt64(term.messageCount)
  }

  @discardableResult
  private mutating func removeFirst() -> Term {
    // A slice keeps its removed elements alive.
    let size = exchange(&waiting[waiting.startIndex].bytes, with: []).count
    let term = waiting.removeFirst().term
    length -= term.extraLength + size
    count -= term.messageCount
    if waiting.isEmpty { (waiting, shedder) = ([], LoadShedder()) }
    return term
  }
}
