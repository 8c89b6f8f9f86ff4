import GrapevineCore

/// Identifies one direction of a simulated TCP connection.
package struct StreamHandle: Hashable, Sendable {
  let connection: Int
  /// Distinguishes the connection from earlier ones in the same slot.
  let serial: Int
  /// Whether the direction leads from the opener to the acceptor.
  let isForward: Bool

  var reversed: StreamHandle {
    StreamHandle(connection: connection, serial: serial, isForward: !isForward)
  }
}

/// A TCP connection between two nodes: two directions of ordered, reliable bytes.
struct Connection {
  let serial: Int
  let opener: Int
  /// The address that the opener dialed.
  let target: Endpoint
  /// The opener's address, with an ephemeral port.
  let source: Endpoint
  let openedAt: UInt64
  /// The node that had the target address when the opener dialed, or nil if there was none.
  let acceptor: Int?
  /// Whether the connection goes through a proxy in front of the acceptor.
  let isProxied: Bool
  var openerStream: StreamID?
  var acceptorStream: StreamID?
  /// Whether the handshake has completed, so that the opener may write.
  var openerIsConnected = false
  /// Whether the acceptor has received the connection request, and so may write.
  var acceptorIsConnected = false
  /// When a partition or a dead host began to block the connection.
  var stalledSince: UInt64?
  var forward = Direction()
  var backward = Direction()

  /// A part of a stream that is delivered as one unit.
  struct Chunk {
    let content: Content
    let arrival: UInt64
    /// Whether the receiver's own kernel generated the chunk, so that it bypasses the network.
    var isLocal = false
    /// Whether the target's kernel has accepted the connection request while its process is paused.
    var isAccepted = false
  }

  enum Content {
    case connect
    case accepted
    case bytes([UInt8])
    case closed(StreamClosure)
  }

  /// A class, so that a copy of a connection never makes a write copy the queues.
  final class Direction {
    /// The bytes that the process has queued but not yet written to its socket.
    var pending = PeekableQueue<UInt8>()
    /// Whether the connection closes once `pending` has been sent.
    var isFinishing = false
    var inFlight = PeekableQueue<Chunk>()
    /// The number of bytes sent that the peer has not yet acknowledged.
    var unacknowledged = 0
    /// The congestion control, which only a path with a bandwidth limit needs.
    var congestion: StreamCongestion = StreamCongestion()
    var lastArrival: UInt64 = 0
    /// The scheduled delivery time of the first chunk in `inFlight`, or nil if none is scheduled.
    var scheduledAt: UInt64?
  }

  subscript(isForward: Bool) -> Direction {
    get { isForward ? forward : backward }
    _modify { if isForward { yield &forward } else { yield &backward } }
  }

  /// The source address that the acceptor sees, which has a different port behind a proxy.
  var observedSource: Endpoint { isProxied ? source.with(port: source.port - 20_000) : source }

  /// Returns the node that sends in a direction, or nil if no node had the dialed address.
  func sender(_ isForward: Bool) -> Int? { isForward ? opener : acceptor }
  func receiver(_ isForward: Bool) -> Int? { isForward ? acceptor : opener }
  /// Returns the sender's stream ID, or nil once the sender has closed the stream.
  func senderStream(_ isForward: Bool) -> StreamID? { isForward ? openerStream : acceptorStream }
  func receiverStream(_ isForward: Bool) -> StreamID? { isForward ? acceptorStream : openerStream }

  func senderIsConnected(_ isForward: Bool) -> Bool {
    isForward ? openerIsConnected : acceptorIsConnected
  }

  mutating func detachSender(_ isForward: Bool) {
    if isForward { openerStream = nil } else { acceptorStream = nil }
  }
}

/// The open connections, stored in reusable slots.
struct ConnectionTable {
  private var slots: [Connection?] = []
  private var free: [Int] = []
  private var lastSerial = 0

  var indices: Range<Int> { slots.indices }

  subscript(index: Int) -> Connection? {
    get { slots[index] }
    _modify { yield &slots[index] }
  }

  /// Creates a connection by calling `make` with the next serial number, and stores it in a slot.
  mutating func add(_ make: (_ serial: Int) -> Connection) -> StreamHandle {
    lastSerial += 1
    let connection = make(lastSerial)
    let index: Int
    if let reused = free.popLast() {
      index = reused
      slots[index] = connection
    } else {
      index = slots.count
      slots.append(connection)
    }
    return StreamHandle(connection: index, serial: lastSerial, isForward: true)
  }

  /// Returns whether the handle's connection still exists.
  func isCurrent(_ handle: StreamHandle) -> Bool {
    slots[handle.connection]?.serial == handle.serial
  }

  mutating func remove(_ index: Int) {
    slots[index] = nil
    free.append(index)
  }
}
