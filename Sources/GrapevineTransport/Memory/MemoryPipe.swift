internal import Glibc
package import GrapevineCore

/// An in-memory connection with two ends and a bounded buffer in each direction.
package final class MemoryPipe: Sendable {
  /// One of the two ends.
  package enum Side: Int, Sendable {
    /// The end that opened the connection.
    case opener
    /// The listener's end.
    case acceptor

    package var other: Side { self == .opener ? .acceptor : .opener }
  }

  package let id: UInt64
  /// The addresses of both ends; nil if the connection is not part of a network.
  package let addresses: (opener: Endpoint, acceptor: Endpoint)?
  package let monitor: MemoryMonitor<State>
  /// Called outside the pipe's lock when an end is closed, possibly twice for the same end.
  let onClose: @Sendable (MemoryPipe, Side) -> Void

  package init(
    id: UInt64 = 0,
    addresses: (opener: Endpoint, acceptor: Endpoint)?,
    capacity: Int,
    onClose: @escaping @Sendable (MemoryPipe, Side) -> Void = { _, _ in }
  ) {
    self.onClose = onClose
    self.id = id
    self.addresses = addresses
    monitor = MemoryMonitor(State(capacity: capacity))
  }
}

extension MemoryPipe {
  /// The progress of connection setup.
  package enum Stage: Sendable {
    /// The connection has not reached a listener yet.
    case connecting
    /// The connection is in the accept queue, and the opener may already write.
    case queued
    case accepted
    /// There is no listener, or its accept queue is full.
    case refused
    /// The opener gave up before the connection was accepted.
    case abandoned
  }

  /// How one direction of the stream ends.
  package enum Ending: Sendable {
    /// The sender has stopped writing but still reads (a half-close).
    case finished
    /// The sender has closed its end.
    case closed
    /// The sender has reset the connection, so unread bytes are lost.
    case reset
  }

  /// The result of a read.
  package enum ReadOutcome<Bytes> {
    case bytes(Bytes)
    case wouldBlock
    case ended
    case reset
  }

  /// The result of a write.
  package enum WriteOutcome: Sendable {
    /// This many bytes were written; zero if the buffer is full.
    case written(Int)
    /// The peer has closed its end, or this end has finished writing.
    case broken
  }
}

extension MemoryPipe {
  /// The buffer and state of one direction.
  struct OneWayBuffer {
    var queue = ByteQueue()
    /// The number of queued bytes that have been delivered to the reader's end.
    var deliveredCount = 0
    var ending: Ending?
    /// The value of `ending` that has been delivered to the reader; nil until then.
    var deliveredEnding: Ending?
    /// Whether a simulated partition is holding back delivery.
    var isCut = false

    mutating func deliver() {
      guard !isCut else { return }
      deliveredCount = queue.count
      deliveredEnding = ending
    }
  }

  /// The state of one end.
  struct End {
    /// The direction that this end writes to.
    var outbound = OneWayBuffer()
    var isClosed = false
    /// Whether closing sends a reset, so that the peer loses any unread bytes.
    var resetsOnClose = false
    /// Signals an event loop that the end is ready; nil if async tasks use this end.
    var signal: MemorySignal?
    var interest: Interest = []
  }

  /// The pipe's lock-protected state.
  package struct State {
    package fileprivate(set) var stage = Stage.connecting
    /// The error that the opener of a refused connection gets.
    package var refusalCode: CInt = ECONNREFUSED
    /// The local port of the real connection that carries the pipe's bytes, if there is one.
    package var openerPort: UInt16?
    /// See ``SubstituteStream/endMeansExit``.
    package var endMeansExit: Bool = true
    fileprivate var capacity: Int
    private var opener = End()
    private var acceptor = End()

    fileprivate init(capacity: Int) { self.capacity = capacity }

    subscript(side: Side) -> End {
      get { side == .opener ? opener : acceptor }
      _modify {
        if side == .opener { yield &opener } else { yield &acceptor }
      }
    }
  }
}

// MARK: Operations on an end
extension MemoryPipe.State {
  fileprivate var isEstablished: Bool { stage == .queued || stage == .accepted }

  /// Writes to the peer as many bytes as fit in the buffer.
  package mutating func write(
    _ bytes: some Collection<UInt8>,
    from side: MemoryPipe.Side
  ) -> MemoryPipe.WriteOutcome {
    guard stage != .refused, self[side].outbound.ending == nil, !isBroken(for: side) else {
      return .broken
    }
    guard isEstablished else { return .written(0) }
    let count = min(bytes.count, capacity - self[side].outbound.queue.count)
    guard count > 0 else { return .written(0) }
    self[side].outbound.queue.append(bytes.prefix(count))
    self[side].outbound.deliver()
    return .written(count)
  }

  /// Consumes up to `limit` delivered bytes and passes them to `body`.
  package mutating func read<Bytes>(
    atMost limit: Int,
    by side: MemoryPipe.Side,
    _ body: (ArraySlice<UInt8>) -> Bytes
  ) -> MemoryPipe.ReadOutcome<Bytes> {
    let available = self[side.other].outbound.deliveredCount
    let ending = self[side.other].outbound.deliveredEnding
    guard stage != .refused, ending != .reset else { return .reset }
    guard available > 0 else { return ending == nil ? .wouldBlock : .ended }
    let count = min(limit, available)
    self[side.other].outbound.deliveredCount -= count
    return .bytes(self[side.other].outbound.queue.consume(atMost: count, body))
  }

  /// Closes this end's sending side; returns false if the peer is not connected.
  mutating func finishWriting(from side: MemoryPipe.Side) -> Bool {
    guard isEstablished, !isBroken(for: side) else { return false }
    if self[side].outbound.ending == nil { self[side].outbound.ending = .finished }
    self[side].outbound.deliver()
    return true
  }

  /// Closes an end.
  ///
  /// The peer can read the remaining bytes and then sees end of stream. Bytes from the peer are
  /// discarded.
  package mutating func close(_ side: MemoryPipe.Side) {
    guard !self[side].isClosed else { return }
    // As in TCP, closing with unread data resets the connection.
    let hasUnread = self[side].signal != nil && self[side.other].outbound.deliveredCount > 0
    let isReset = self[side].resetsOnClose || hasUnread
    self[side].isClosed = true
    // Keep a listener from accepting a connection whose opener has already closed it.
    if side == .opener, stage == .connecting { stage = .abandoned }
    self[side].signal = nil
    self[side].outbound.ending = isReset ? .reset : .closed
    self[side.other].outbound.queue = ByteQueue()
    self[side.other].outbound.deliveredCount = 0
    self[side].outbound.deliver()
  }

  /// Returns whether the peer's close or reset has been delivered to `side`.
  package func isBroken(for side: MemoryPipe.Side) -> Bool {
    let ending = self[side.other].outbound.deliveredEnding
    return ending == .closed || ending == .reset
  }

  package func isClosed(_ side: MemoryPipe.Side) -> Bool { self[side].isClosed }

  /// Returns the events that an end is ready for, masked by the end's interest.
  ///
  /// As with epoll, errors are reported regardless of the interest.
  func readiness(of side: MemoryPipe.Side) -> Readiness {
    let interest = Readiness(rawValue: self[side].interest.rawValue)
    guard stage != .refused else { return interest.union(.failed) }
    guard isEstablished else { return [] }
    let peer = self[side.other].outbound
    var readiness: Readiness = []
    if peer.deliveredCount > 0 || peer.deliveredEnding != nil { readiness.insert(.readable) }
    let own = self[side].outbound
    if isBroken(for: side) || own.ending != nil || own.queue.count < capacity {
      readiness.insert(.writable)
    }
    readiness.formIntersection(interest)
    return peer.deliveredEnding == .reset ? readiness.union(.failed) : readiness
  }

  fileprivate func updateSignals() {
    for side in [MemoryPipe.Side.opener, .acceptor] {
      self[side].signal?.set(!readiness(of: side).isEmpty)
    }
  }
}

// State changes. Each one updates the signals before it releases the lock.
extension MemoryPipe {
  package func change<Result>(_ body: (inout State) -> Result) -> Result {
    monitor.change { state in
      defer { state.updateSignals() }
      return body(&state)
    }
  }

  /// Like `change`, but suspends and retries until `body` returns `done`.
  package func attempt<Result>(
    _ body: (inout State) -> (MemoryMonitor<State>.Attempt<Result>, hasChanged: Bool)
  ) async -> Result? {
    await monitor.attempt { state in
      let (attempt, hasChanged) = body(&state)
      if hasChanged { state.updateSignals() }
      return (attempt, hasChanged)
    }
  }

  /// Marks the connection as queued at a listener, and adopts the listener's buffer size.
  package func enqueue(capacity: Int) {
    change { state in
      guard state.stage == .connecting else { return }
      state.capacity = capacity
      state.stage = .queued
    }
  }

  /// Accepts the connection; returns false if the opener has abandoned it.
  package func accept() -> Bool {
    change { state in
      guard state.stage == .queued else { return false }
      state.stage = .accepted
      return true
    }
  }

  var isAbandoned: Bool {
    monitor.read { $0.stage == .abandoned }
  }

  package func refuse() {
    change { state in
      if state.stage == .connecting { state.stage = .refused }
    }
  }

  /// Stops or resumes delivery in each direction, to simulate a partition.
  package func setCut(fromOpener: Bool, fromAcceptor: Bool) {
    change { state in
      state[.opener].outbound.isCut = fromOpener
      state[.opener].outbound.deliver()
      state[.acceptor].outbound.isCut = fromAcceptor
      state[.acceptor].outbound.deliver()
    }
  }

  /// Whether the opener's end is closed, and the other end is closed or was never connected.
  package var isFullyClosed: Bool {
    monitor.read { state in
      state.isClosed(.opener) && (state.isClosed(.acceptor) || !state.isEstablished)
    }
  }
}
