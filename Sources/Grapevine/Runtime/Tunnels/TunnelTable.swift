internal import GrapevineCore
internal import GrapevineTransport

/// Tracks a node's tunnels, and decides on their expiry, eviction and reconnect back-off.
struct TunnelTable {
  let limits: TunnelLimits
  /// The address that the node advertises.
  var advertised: Endpoint
  private(set) var outbound: [Endpoint: OutboundTunnel] = [:]
  private(set) var inbound: [UInt64: InboundTunnel] = [:]
  var dials: DialQueue
  private var endpoints: [UInt64: Endpoint] = [:]
  private var backoffs: [Endpoint: Backoff] = [:]
  private var lastNumber: UInt64 = 0
  /// The tunnels that need a flush, without duplicates.
  var unflushed: [OutboundTunnel] = []
  /// The total size of partially received packets.
  var partialByteCount = 0
  /// When to scan for expired tunnels next; no tunnel expires earlier.
  private(set) var nextSweep = Instant.never

  /// A period after a tunnel failure during which packets to the endpoint are dropped.
  private struct Backoff {
    let end: Instant
    let length: Duration
  }

  init(limits: TunnelLimits, advertised: Endpoint) {
    self.limits = limits
    self.advertised = advertised
    dials = DialQueue(limits: limits)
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
    scheduleSweep(by: tunnel.expiry(limits, dials))
  }

  mutating func add(_ tunnel: InboundTunnel) {
    inbound[tunnel.number] = tunnel
    scheduleSweep(by: tunnel.expiry(limits))
  }

  mutating func remove(_ tunnel: OutboundTunnel) {
    outbound[tunnel.endpoint] = nil
    endpoints[tunnel.number] = nil
    dials.finish(tunnel.endpoint)
  }

  mutating func remove(_ tunnel: InboundTunnel) {
    inbound[tunnel.number] = nil
    partialByteCount -= tunnel.reader.partialByteCount
  }

  /// Closes all tunnels, which must already be deregistered from the loop.
  mutating func removeAll() {
    outbound = [:]
    inbound = [:]
    endpoints = [:]
    dials = DialQueue(limits: limits)
    unflushed = []
    partialByteCount = 0
    nextSweep = .never
  }

  mutating func markUnflushed(_ tunnel: OutboundTunnel) {
    guard !tunnel.isUnflushed else { return }
    tunnel.isUnflushed = true
    unflushed.append(tunnel)
  }

  /// Schedules a scan for expired tunnels no later than `time`.
  mutating func scheduleSweep(by time: Instant) {
    nextSweep = min(nextSweep, time)
  }

  /// Returns the expired tunnels for the caller to close, and schedules the next scan.
  mutating func sweep(at now: Instant) -> ([OutboundTunnel], [InboundTunnel]) {
    guard nextSweep <= now else { return ([], []) }
    nextSweep = .never
    var (expiredOutbound, expiredInbound): ([OutboundTunnel], [InboundTunnel]) = ([], [])
    for tunnel in outbound.values {
      let expiry = tunnel.expiry(limits, dials)
      if expiry <= now { expiredOutbound.append(tunnel) } else { scheduleSweep(by: expiry) }
    }
    for tunnel in inbound.values {
      let expiry = tunnel.expiry(limits)
      if expiry <= now { expiredInbound.append(tunnel) } else { scheduleSweep(by: expiry) }
    }
    return (expiredOutbound, expiredInbound)
  }
}

// MARK: Eviction
extension TunnelTable {
  /// The tunnel to evict before opening another; nil if no limit is reached.
  ///
  /// Tunnels that are still opening have a separate limit. Otherwise a peer could evict the tunnels
  /// in use by making this node reply to many dead addresses.
  var outboundToEvict: OutboundTunnel? {
    let opening = outbound.values.lazy.filter { !$0.isOpen }
    if opening.count >= limits.openingLimit { return opening.min { $0.createdAt < $1.createdAt } }
    guard outbound.count >= limits.outboundLimit else { return nil }
    return outbound.values.min { $0.lastUse < $1.lastUse }
  }

  /// Returns the inbound connection to evict before admitting another; nil if no limit is reached.
  ///
  /// `isOpen` selects between open tunnels and unidentified connections. The victim belongs to the
  /// host with the most connections, so that no host can crowd out the others.
  func inboundToEvict(isOpen: Bool, besides newTunnel: InboundTunnel?) -> InboundTunnel? {
    let candidates = inbound.values.filter { $0.isOpen == isOpen && $0 !== newTunnel }
    guard candidates.count >= (isOpen ? limits.inboundLimit : limits.unidentifiedLimit) else {
      return nil
    }
    var counts: [Endpoint: Int] = [:]
    for tunnel in candidates { counts[tunnel.host, default: 0] += 1 }
    let highestCount = counts.values.max() ?? 0
    return candidates.lazy.filter { counts[$0.host] == highestCount }.min {
      $0.lastUse < $1.lastUse
    }
  }

  /// The tunnel with the largest partial packet, or nil if partial packets are within their limit.
  var inboundToEvictForMemory: InboundTunnel? {
    guard partialByteCount > limits.partialByteLimit else { return nil }
    return inbound.values.max { $0.reader.partialByteCount < $1.reader.partialByteCount }
  }
}

// MARK: Back-off
extension TunnelTable {
  /// Queues a packet for an address without a tunnel; returns false if the packet is dropped.
  mutating func requestTunnel(for packet: TunnelMailbox.Packet, at now: Instant) -> Bool {
    let backoff = backoffs[packet.destination]
    guard now >= backoff?.end ?? now else { return false }
    let isRetry = backoff.map { now < $0.end + limits.maximumBackoff } ?? false
    return dials.add(packet.frame, to: packet.destination, isRetry: isRetry, at: now)
  }

  /// Starts a back-off for the endpoint; the length doubles if the previous back-off was recent.
  mutating func backOff(_ endpoint: Endpoint, at now: Instant) {
    var length = limits.initialBackoff
    if let last = backoffs[endpoint], now < last.end + limits.maximumBackoff {
      length = min(last.length * 2, limits.maximumBackoff)
    }
    if backoffs[endpoint] == nil, backoffs.count >= limits.backoffEntryLimit {
      let longest = limits.maximumBackoff
      backoffs = backoffs.filter { now < $0.value.end + longest }
      if backoffs.count >= limits.backoffEntryLimit { backoffs = [:] }
    }
    backoffs[endpoint] = Backoff(end: now + length, length: length)
  }

  mutating func clearBackoff(_ endpoint: Endpoint) {
    backoffs[endpoint] = nil
  }
}
