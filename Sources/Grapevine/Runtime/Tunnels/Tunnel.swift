internal import GrapevineCore
internal import GrapevineTransport

/// The state of one outbound tunnel, a TCP connection over which the node sends packets.
final class OutboundTunnel {
  let endpoint: Endpoint
  let number: UInt64
  let connection: StreamConnection
  let registration: RegistrationID
  let createdAt: Instant
  var interest = Interest.writable
  var stage = Stage.connecting
  /// Packets queued until the peer accepts the tunnel.
  var waiting: [[UInt8]] = []
  private(set) var waitingByteCount = 0
  /// The bytes of the peer's acceptance received so far.
  var replyBytes: [UInt8] = []
  /// When the last packet was submitted to the tunnel.
  var lastUse: Instant
  /// When a write last made progress, or the queue was last empty.
  var lastProgress: Instant
  /// Whether the tunnel is in `TunnelTable.unflushed`.
  var isUnflushed = false
  /// When the last keep-alive check was sent, and how many checks were sent and confirmed.
  private var checks = (sentAt: Instant.zero, count: 0, confirmedCount: 0)

  enum Stage: Hashable {
    case connecting
    /// The preamble is being sent, or the peer's acceptance is pending.
    case handshaking
    case open(since: Instant)
  }

  init(
    for request: DialQueue.Request,
    _ number: UInt64,
    _ connection: StreamConnection,
    _ registration: RegistrationID,
    at now: Instant
  ) {
    endpoint = request.endpoint
    self.number = number
    self.connection = connection
    self.registration = registration
    createdAt = now
    lastUse = now
    lastProgress = now
    for frame in request.frames { enqueue(frame, at: now) }
  }
}

extension OutboundTunnel {
  var isOpen: Bool {
    switch stage {
    case .open: true
    case .connecting, .handshaking: false
    }
  }

  var queuedByteCount: Int { connection.queuedByteCount + waitingByteCount }

  /// Appends a packet to the send queue.
  func enqueue(_ frame: [UInt8], at now: Instant) {
    if queuedByteCount == 0 { lastProgress = now }
    if isOpen {
      connection.enqueue(frame)
    } else {
      waiting.append(frame)
      waitingByteCount += frame.count
    }
  }

  /// Enqueues a keep-alive check if one is due, to detect a proxy that reads but doesn't forward.
  func sendCheckIfDue(_ limits: TunnelLimits, at now: Instant) {
    guard isOpen, checks.count == checks.confirmedCount,
      checks.count == 0 || now >= checks.sentAt + limits.checkInterval
    else { return }
    (checks.sentAt, checks.count) = (now, checks.count + 1)
    connection.enqueue(TunnelFormat.frame([TunnelFormat.check].span))
  }

  /// Handles a byte received on an open tunnel; returns whether it confirms a pending check.
  func confirm(by byte: UInt8) -> Bool {
    checks.confirmedCount += 1
    return byte == TunnelFormat.confirmation && checks.confirmedCount == checks.count
  }

  /// Returns the deadline for confirming the pending check, or `never` if no check is pending.
  func confirmationDeadline(_ limits: TunnelLimits) -> Instant {
    checks.confirmedCount < checks.count ? checks.sentAt + limits.checkTimeout : .never
  }

  /// Marks the tunnel as open, and moves the queued packets to the connection.
  func open(at now: Instant) {
    stage = .open(since: now)
    lastProgress = now
    for frame in waiting { connection.enqueue(frame) }
    waiting = []
    waitingByteCount = 0
  }

  /// Returns when the tunnel times out unless there is further activity.
  func expiry(_ limits: TunnelLimits, _ dials: DialQueue) -> Instant {
    guard isOpen else { return createdAt.advanced(by: dials.timeout) }
    let end = queuedByteCount > 0 ? lastProgress + limits.stallLimit : lastUse + limits.idleTime
    return min(end, confirmationDeadline(limits))
  }
}

/// An accepted connection that is a tunnel or has not been identified yet.
final class InboundTunnel {
  let number: UInt64
  let connection: StreamConnection
  let registration: RegistrationID
  /// The connection's remote address.
  let source: Endpoint
  let createdAt: Instant
  var reader = TunnelReader()
  /// Whether the first byte identified the connection as a tunnel.
  var isIdentified = false
  /// When the last packet arrived.
  var lastUse: Instant

  init(
    _ number: UInt64,
    _ connection: StreamConnection,
    _ registration: RegistrationID,
    from source: Endpoint,
    at now: Instant
  ) {
    self.number = number
    self.connection = connection
    self.registration = registration
    self.source = source
    createdAt = now
    lastUse = now
  }
}

extension InboundTunnel {
  /// Whether a valid preamble has been received.
  var isOpen: Bool { reader.sender != nil }

  /// The key that identifies the remote host: its IPv4 address, or its IPv6 /64 prefix.
  ///
  /// An IPv6 host can use any address within its prefix.
  var host: Endpoint {
    source.isIPv6
      ? Endpoint(ipv6: source.high, 0, port: 0) : source.with(port: 0)
  }

  func expiry(_ limits: TunnelLimits) -> Instant {
    isOpen ? lastUse + limits.inboundIdleTime : createdAt + limits.preambleTimeout
  }
}
