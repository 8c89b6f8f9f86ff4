import GrapevineCore

/// An engine under test, with its driver's state and the invariants to check after each input.
struct Subject {
  var engine: Engine
  /// The engine's next deadline, cached because it is read more often than it changes.
  private(set) var deadline: Instant
  /// Datagrams that the engine has sent and that haven't been collected yet.
  var outbox: [Outgoing] = []
  var sockets: [Socket] = []
  /// The other ends of connections that the engine aborted.
  var abortedPeers: [(index: Int, id: StreamID)] = []
  /// The sequence numbers of the engine's most recent requests.
  private(set) var sequences: [SequenceNumber] = []
  /// The instance number from the engine's handshakes.
  private(set) var instance: UInt64 = 0
  /// The identities that the engine got by raising its generation, since they were last collected.
  var raised: [MemberID] = []
  /// The channel on which the engine last sent a segment.
  var channel: ChannelID = 0
  var tickets: [JoinTicket] = []
  var replicationTickets: [ReplicationTicket] = []

  struct Outgoing {
    var target: Endpoint
    var bytes: [UInt8]
  }

  /// The driver's state for one connection.
  struct Socket {
    let id: StreamID
    let target: Endpoint
    var isConnecting: Bool
    var isFinishing = false
    /// Bytes that the engine has sent but that haven't been written yet.
    var outgoing: [UInt8] = []
    /// The engine and stream at the other end, if any.
    var peer: (index: Int, id: StreamID)?
  }

  /// Whether the engine has had input since the last check.
  private var isUnchecked = true
  /// Whether no other engine parses this engine's packets, so that their format is checked here.
  var isAlone = false

  init(_ engine: Engine) {
    self.engine = engine
    deadline = engine.nextDeadline
  }

  /// Traps if the engine's internal invariants are violated.
  mutating func check() {
    guard isUnchecked else { return }
    isUnchecked = false
    engine.checkInvariants()
    checkMemory()
  }

  /// Checks every step in a debug build; otherwise every fourth, since violations persist.
  mutating func check(_ step: Int) {
    #if DEBUG
      check()
    #else
      if step & 3 == 3 { check() }
    #endif
  }

  /// Drains the engine's outputs.
  private mutating func pull() {
    isUnchecked = true
    pullOutputs()
    deadline = engine.nextDeadline
  }

  var configuration: GossipConfiguration { engine.configuration }

  func socketIndex(_ id: StreamID) -> Int? { sockets.firstIndex { $0.id == id } }

  // MARK: Inputs

  /// Admits the sender of a packet, as its introduction would.
  mutating func admitSender(of bytes: [UInt8], at source: Endpoint) {
    guard let sender = PacketHeader.sender(of: bytes.span) else { return }
    _ = engine.review(Introduction(flags: .vouches), of: sender, at: source)
  }

  mutating func receive(_ bytes: [UInt8], from source: Endpoint, now: Instant) {
    guard isAlone else {
      // The engines parse each other's packets, and their drop counters reveal malformed ones.
      engine.receive(bytes.span, from: source, now: now)
      return pull()
    }
    let packetCount = engine.metrics.packetsIn
    let ownCount = engine.metrics.drops[.fromSelf]
    let fingerprint = engine.fingerprint
    engine.receive(bytes.span, from: source, now: now)
    demand(engine.metrics.packetsIn == packetCount + 1, "a datagram was not counted")
    let start = outbox.count
    pull()
    var reason: MalformedDatagram?
    do throws(MalformedDatagram) {
      try RoundTrip.check(datagram: bytes, label: Cast.label)
    } catch {
      reason = error
    }
    guard let reason else { return }
    // The sender is checked first: any packet with the node's own key can start a name check.
    guard engine.metrics.drops[.fromSelf] == ownCount else { return }
    demand(engine.fingerprint == fingerprint, "one that is \(reason) changed what is known")
    demand(outbox.count == start, "one that is \(reason) was answered")
  }

  mutating func advance(to now: Instant) {
    engine.advance(to: now)
    demand(engine.nextDeadline > now, "the deadline \(engine.nextDeadline) is not after \(now)")
    pull()
  }

  mutating func accept(from source: Endpoint, peer: (Int, StreamID)?, now: Instant) -> StreamID {
    let id = engine.streamAccepted(from: source, now: now)
    sockets.append(Socket(id: id, target: source, isConnecting: false, peer: peer))
    pull()
    return id
  }

  mutating func opened(_ id: StreamID, now: Instant) {
    guard let index = socketIndex(id), sockets[index].isConnecting else { return }
    sockets[index].isConnecting = false
    engine.streamOpened(id, now: now)
    pull()
  }

  mutating func received(_ id: StreamID, _ bytes: [UInt8], now: Instant) {
    guard let index = socketIndex(id), !sockets[index].isConnecting, !sockets[index].isFinishing
    else { return }
    engine.streamReceived(id, bytes.span, now: now)
    pull()
  }

  /// Writes up to `count` pending bytes of a stream, and returns them.
  mutating func write(_ id: StreamID, upTo count: Int, now: Instant) -> [UInt8] {
    guard let index = socketIndex(id) else { return [] }
    let bytes = Array(sockets[index].outgoing.prefix(count))
    sockets[index].outgoing.removeFirst(bytes.count)
    guard !sockets[index].isFinishing, !bytes.isEmpty else { return bytes }
    engine.streamWrote(id, bytes.count, now: now)
    pull()
    return bytes
  }

  mutating func close(_ id: StreamID, _ closure: StreamClosure, now: Instant) {
    guard let index = socketIndex(id) else { return }
    let socket = sockets.remove(at: index)
    guard !socket.isFinishing else { return }
    engine.streamClosed(id, closure, now: now)
    pull()
  }

  /// Calls `body` on the engine, and drains the outputs.
  mutating func input<Result>(_ body: (inout Engine) -> Result) -> Result {
    let result = body(&engine)
    pull()
    return result
  }

  // MARK: Values learned from the engine's output

  mutating func recordSequence(_ bytes: [UInt8]) {
    var reader = WireReader(PacketHeader.size..<bytes.count)
    guard let number = try? reader.fixed(bytes.span, size: 4) else { return }
    if sequences.count == 4 { sequences.removeFirst() }
    sequences.append(SequenceNumber(truncatingIfNeeded: number))
  }

  mutating func recordInstance(_ frame: [UInt8]) {
    guard frame[0] == FrameKind.hello.rawValue else { return }
    var reader = WireReader(FrameKind.headerSize..<frame.count)
    guard let hello = try? Hello.read(frame.span, &reader) else { return }
    instance = hello.instance
  }
}
