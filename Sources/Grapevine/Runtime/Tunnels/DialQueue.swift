package import GrapevineCore

/// Decides when to dial each tunnel, so that only a few handshakes are in flight.
///
/// A dial to a dead host hangs without costing anything. So a dial that takes much longer than
/// recent ones continues, but no longer counts toward the limit.
package struct DialQueue {
  /// A tunnel that hasn't been dialed yet, with its first packets.
  package struct Request {
    package let endpoint: Endpoint
    package let since: Instant
    /// Whether the last tunnel to this address has failed.
    package let isRetry: Bool
    package fileprivate(set) var frames: [[UInt8]] = []
    fileprivate var size: Int = 0
  }

  private let limits: TunnelLimits
  /// The requests in the order of their turns: the oldest first, but retries last.
  private var waiting: [Request] = []
  /// The dials that count toward the limit, the oldest first.
  private var dials: [(endpoint: Endpoint, startedAt: Instant)] = []
  /// The duration of recent handshakes; it rises at once, and falls gradually.
  private var handshakeTime: TimeAmount = .zero
  private var lastHandshake: TimeAmount = .zero

  package init(limits: TunnelLimits) {
    self.limits = limits
  }

  /// How long a dial may take; slow handshakes extend this up to sixfold.
  package var timeout: TimeAmount {
    let usual = TimeAmount(limits.openTimeout)
    return min(max(usual, 4 * handshakeTime), 6 * usual)
  }

  /// When the next request gets its turn, unless a dial ends earlier.
  package var nextTurn: Instant {
    guard !waiting.isEmpty else { return .never }
    guard dials.count >= limits.handshakeLimit else { return .zero }
    return dials[0].startedAt.advanced(by: max(TimeAmount(limits.turnTime), 2 * handshakeTime))
  }

  /// Queues a packet for an address without a tunnel; returns false if there is no room.
  package mutating func add(_ frame: [UInt8], to endpoint: Endpoint, isRetry: Bool, at now: Instant)
    -> Bool
  {
    var index = waiting.firstIndex { $0.endpoint == endpoint }
    if index == nil, waiting.count < limits.outboundLimit {
      let place = isRetry ? waiting.count : waiting.count { !$0.isRetry }
      waiting.insert(Request(endpoint: endpoint, since: now, isRetry: isRetry), at: place)
      index = place
    }
    guard let index, waiting[index].size + frame.count <= limits.queueLimit else { return false }
    waiting[index].frames.append(frame)
    waiting[index].size += frame.count
    return true
  }

  /// Returns a request whose turn has come, which the caller must dial.
  package mutating func next(at now: Instant) -> Request? {
    guard nextTurn <= now else { return nil }
    if dials.count >= limits.handshakeLimit { dials.removeFirst() }
    dials.append((waiting[0].endpoint, now))
    return waiting.removeFirst()
  }

  /// Ends the dial to an address, so that the next request gets its turn.
  package mutating func finish(_ endpoint: Endpoint) { dials.removeAll { $0.endpoint == endpoint } }

  /// Records the duration of a handshake, and returns how much of it any dial would have taken.
  ///
  /// One slow handshake proves nothing, because its peer may have been paused.
  package mutating func recordHandshake(_ time: TimeAmount) -> TimeAmount {
    let common = min(time, exchange(&lastHandshake, with: time))
    handshakeTime = max(common, handshakeTime - handshakeTime.quarter)
    return common
  }
}
