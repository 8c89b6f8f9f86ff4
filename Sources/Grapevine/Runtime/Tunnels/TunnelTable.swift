internal import GrapevineCore
internal import GrapevineTransport

/// Tracks a node's tunnels, and decides on their expiry, eviction and reconnect back-off.
struct TunnelTable {
  let limits: TunnelLimits
  /// The address that the node advertises.
  var advertised: Endpoint
  private(set) var outbound: [Endpoint: OutboundTunnel] = [:]
  private(set) var inbound: [UInt64: InboundTunnel] = [:]
  private var endpoints: [UInt64: Endpoint] = [:]
  private var pauses: [Endpoint: Pause] = [:]
  private var lastNumber: UInt64 = 0
  /// The tunnels that need a flush, without duplicates.
  var unflushed: [OutboundTunnel] = []
  /// The total size of partially received packets.
  var heldByteCount = 0
  /// When to scan for expired tunnels next; no tunnel expires earlier.
  private(set) var nextSweep = Instant.never

  /// A period after a tunnel failure during which packets to the endpoint are dropped.
  private struct Pause {
    let end: Instant
    let length: Duration
  }

  init(limits: TunnelLimits, advertised: Endpoint) {
    self.limits = limits
    self.advertised = advertised
  }

  /// The first bytes that the node sends on each outbound tunnel.
  var preamble: [UInt8] { TunnelFormat.preamble(of: advertised) }
}

// MARK: Bookkeeping
extension TunnelTable {
  mutating func makeNumber() -> UInt64 {
    lastNumber += 1
    return lastNumber
  }

  func outbound(_ number: UInt64) -> OutboundTunnel? {
    endpoints[number].flatMap { outbound[$0] }
  }

  mutating func add(_ tunnel: OutboundTunnel) {
    outbound[tunnel.endpoint] = tunnel
    endpoints[tunnel.number] = tunnel.endpoint
    look(at: tunnel.expiry(limits))
  }

  mutating func add(_ tunnel: InboundTunnel) {
    inbound[tunnel.number] = tunnel
    look(at: tunnel.expiry(limits))
  }

  mutating func remove(_ tunnel: OutboundTunnel) {
    outbound[tunnel.endpoint] = nil
    endpoints[tunnel.number] = nil
  }

  mutating func remove(_ tunnel: InboundTunnel) {
    inbound[tunnel.number] = nil
    heldByteCount -= tunnel.reader.heldByteCount
  }

  /// Closes all tunnels, which must already be deregistered from the loop.
  mutating func removeAll() {
    outbound = [:]
    inbound = [:]
    endpoints = [:]
    unflushed = []
    heldByteCount = 0
    nextSweep = .never
  }

  mutating func noteUnflushed(_ tunnel: OutboundTunnel) {
    guard !tunnel.isUnflushed else { return }
    tunnel.isUnflushed = true
    unflushed.append(tunnel)
  }

  /// Schedules a scan for expired tunnels no later than `time`.
  mutating func look(at time: Instant) {
    nextSweep = min(nextSweep, time)
  }

  /// Returns the expired tunnels for the caller to close, and schedules the next scan.
  mutating func takeExpired(at now: Instant) -> ([OutboundTunnel], [InboundTunnel]) {
    guard nextSweep <= now else { return ([], []) }
    nextSweep = .never
    var (outboundOver, inboundOver): ([OutboundTunnel], [InboundTunnel]) = ([], [])
    for tunnel in outbound.values {
      let expiry = tunnel.expiry(limits)
      if expiry <= now { outboundOver.append(tunnel) } else { look(at: expiry) }
    }
    for tunnel in inbound.values {
      let expiry = tunnel.expiry(limits)
      if expiry <= now { inboundOver.append(tunnel) } else { look(at: expiry) }
    }
    return (outboundOver, inboundOver)
  }
}

// MARK: Eviction
extension TunnelTable {
  /// The tunnel to evict before opening another; nil if no limit is reached.
  ///
  /// Tunnels that are still opening have a separate limit. A peer that makes the node reply to dead
  /// addresses therefore can't evict the tunnels in use.
  var outboundInExcess: OutboundTunnel? {
    let opening = outbound.values.lazy.filter { !$0.isOpen }
    if opening.count >= limits.openingLimit { return opening.min { $0.began < $1.began } }
    guard outbound.count >= limits.outboundLimit else { return nil }
    return outbound.values.min { $0.lastUse < $1.lastUse }
  }

  /// Returns the inbound connection to evict before admitting another; nil if no limit is reached.
  ///
  /// `isOpen` selects between open tunnels and unidentified connections. The victim belongs to the
  /// host with the most connections, so that no host can crowd out the others.
  func inboundInExcess(isOpen: Bool, besides newcomer: InboundTunnel?) -> InboundTunnel? {
    let alike = inbound.values.filter { $0.isOpen == isOpen && $0 !== newcomer }
    guard alike.count >= (isOpen ? limits.inboundLimit : limits.arrivalLimit) else { return nil }
    var counts: [Endpoint: Int] = [:]
    for tunnel in alike { counts[tunnel.host, default: 0] += 1 }
    let most = counts.values.max() ?? 0
    return alike.lazy.filter { counts[$0.host] == most }.min { $0.lastUse < $1.lastUse }
  }

  /// The tunnel with the largest partial packet, if the total is over the limit; otherwise nil.
  var holderInExcess: InboundTunnel? {
    guard heldByteCount > limits.heldLimit else { return nil }
    return inbound.values.max { $0.reader.heldByteCount < $1.reader.heldByteCount }
  }
}

// MARK: Back-off
extension TunnelTable {
  func isPaused(_ endpoint: Endpoint, at now: Instant) -> Bool {
    pauses[endpoint].map { now < $0.end } ?? false
  }

  /// Starts a back-off for the endpoint, twice as long as the last one if that was recent.
  mutating func pause(_ endpoint: Endpoint, at now: Instant) {
    var length = limits.shortestPause
    if let last = pauses[endpoint], now < last.end + limits.longestPause {
      length = min(last.length * 2, limits.longestPause)
    }
    if pauses[endpoint] == nil, pauses.count >= limits.pauseLimit {
      let longest = limits.longestPause
      pauses = pauses.filter { now < $0.value.end + longest }
      if pauses.count >= limits.pauseLimit { pauses = [:] }
    }
    pauses[endpoint] = Pause(end: now + length, length: length)
  }

  mutating func endPause(_ endpoint: Endpoint) {
    pauses[endpoint] = nil
  }
}
