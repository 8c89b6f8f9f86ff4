internal import GrapevineCore
internal import GrapevineTransport

/// A node's sockets, streams and tunnels, owned by the event loop's thread.
final class StreamTable {
  /// The sockets; nil after shutdown.
  @exclusivity(unchecked) var sockets: PortPair?
  /// The sockets' registrations with the event loop; nil until the driver is attached.
  @exclusivity(unchecked) var registrations: Registrations?
  /// The open streams by ID; the engine never reuses an ID.
  var streams: [StreamID: OpenStream] = [:]
  /// The streams that need a flush, without duplicates.
  @exclusivity(unchecked) var unflushed: [StreamID] = []
  /// The connections that carry packets when the node has no UDP socket.
  @exclusivity(unchecked) var tunnels: TunnelTable
  /// The number of streams that the engine has finished but that are still shutting down.
  @exclusivity(unchecked) var finishingCount = 0
  /// The sockets' failures and retry times.
  @exclusivity(unchecked) var outages = SocketOutages()
  /// When to resume accepting after descriptors ran out; nil while the listener is accepting.
  @exclusivity(unchecked) var acceptResumeTime: Instant?
  /// Whether the sockets stay open, unread, after the driver detaches, to simulate a power failure.
  var isSilent = false
  /// Updates the advertised address; nil if the address is fixed.
  @exclusivity(unchecked) var addressSelector: AddressSelector?
  /// Decrypts sealed packets, and tracks their senders.
  var opener = PacketOpener()
  /// The server for HTTP connections; nil without a status page.
  var statusServer: StatusServer?
  /// Watches the tasks of the program's own transport; nil without a dialer.
  @exclusivity(unchecked) var stallWatch: StallWatch?

  struct Registrations {
    let client: ClientID
    /// The UDP socket's registration; nil without a UDP socket or during its outage.
    var datagrams: RegistrationID?
    /// The listener's registration; nil during its outage.
    var listener: RegistrationID?
  }

  init(sockets: PortPair, _ tunnels: TunnelTable, _ addressSelector: AddressSelector?) {
    self.sockets = sockets
    self.addressSelector = addressSelector
    self.tunnels = tunnels
  }
}

extension StreamTable {
  /// Adds a stream to the list of streams that need a flush.
  func markUnflushed(_ stream: OpenStream) {
    guard !stream.isUnflushed else { return }
    stream.isUnflushed = true
    unflushed.append(stream.id)
  }

  /// Closes all sockets and connections, which must already be deregistered from the loop.
  func closeAll() {
    sockets = nil
    registrations = nil
    streams = [:]
    unflushed = []
    finishingCount = 0
    acceptResumeTime = nil
    tunnels.removeAll()
    statusServer.take()?.stop()
  }

  /// The finished stream to drop first when there are too many.
  ///
  /// Streams that have sent everything come first, then the stream that has been stalled longest.
  /// Streams that are waiting for a flush are never chosen.
  ///
  /// - Complexity: O(streams).
  var finishedStreamToEvict: OpenStream? {
    func rank(_ stream: OpenStream) -> (Int, Instant, UInt64) {
      (stream.shutdown == .awaitingPeer ? 0 : 1, stream.expiry, stream.id.rawValue)
    }
    return streams.values
      .filter { $0.shutdown != .none && !$0.isUnflushed }
      .min { rank($0) < rank($1) }
  }

  /// The earliest deadline of any socket retry, address check, tunnel or finished stream.
  var nextDeadline: Instant {
    var deadline = min(acceptResumeTime ?? .never, tunnels.nextSweep, outages.nextAttempt)
    deadline = min(deadline, tunnels.dials.nextTurn, stallWatch?.nextDue ?? .never)
    if let addressSelector { deadline = min(deadline, addressSelector.nextCheck) }
    guard finishingCount > 0 else { return deadline }
    return streams.values.reduce(deadline) { min($0, $1.expiry) }
  }
}

/// The connection and I/O state of one stream.
final class OpenStream {
  let id: StreamID
  let connection: StreamConnection
  let registration: RegistrationID
  var interest: Interest
  var isConnecting: Bool
  /// Whether the stream is in `StreamTable.unflushed`.
  var isUnflushed = false
  /// Whether any bytes have been received from the peer.
  var hasReceivedBytes = false
  /// Whether an inbound stream's first plaintext has been checked for a `Hello`.
  var hasCheckedHello = false
  /// The stream's encryption state; unused on a node without keys.
  var seal: SealedStream
  /// The error of a failed write; the stream closes with this error after reading what has arrived.
  var writeError: SystemError?
  /// The stream's share of the descriptor budget; set only for a liveness connection.
  var share: DescriptorPermit?
  var shutdown = ShutdownStage.none
  /// The shutdown deadline of a finished stream.
  ///
  /// It is `never` while the engine still uses the stream, because the engine handles that timeout.
  var expiry = Instant.never

  /// The progress of the graceful shutdown that begins when the engine finishes a stream.
  enum ShutdownStage {
    case none
    /// The queued bytes are still being sent.
    case draining
    /// All bytes and the FIN are sent, and the stream waits for the peer to close.
    ///
    /// Closing earlier could reset the connection and discard bytes that the peer has not read yet.
    case awaitingPeer
  }

  init(
    id: StreamID,
    connection: StreamConnection,
    registration: RegistrationID,
    interest: Interest,
    isConnecting: Bool
  ) {
    self.id = id
    self.connection = connection
    self.registration = registration
    self.interest = interest
    self.isConnecting = isConnecting
    seal = SealedStream(isOpener: isConnecting)
  }
}

/// The socket or connection that an event-loop registration refers to.
enum EventSource {
  case datagrams
  case listener
  case stream(StreamID)
  case outboundTunnel(UInt64)
  case inboundTunnel(UInt64)

  private static let outboundBit: UInt64 = 1 << 63
  private static let inboundBit: UInt64 = 1 << 62

  init(rawValue: UInt64) {
    self =
      switch rawValue {
      case 0: .datagrams
      case 1: .listener
      case Self.outboundBit...: .outboundTunnel(rawValue - Self.outboundBit)
      case Self.inboundBit...: .inboundTunnel(rawValue - Self.inboundBit)
      default: .stream(StreamID(rawValue: rawValue - 2))
      }
  }

  var rawValue: UInt64 {
    switch self {
    case .datagrams: 0
    case .listener: 1
    case .stream(let id): id.rawValue + 2
    case .outboundTunnel(let number): number + Self.outboundBit
    case .inboundTunnel(let number): number + Self.inboundBit
    }
  }
}
