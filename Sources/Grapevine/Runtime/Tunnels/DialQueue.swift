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

  private struct Dial {
    let endpoint: Endpoint
    /// When its first packet was submitted; nil for a retry, which probably hangs.
    let since: Instant?
    /// When its turn began; nil once it no longer counts toward the limit.
    var turnStart: Instant?
  }

  /// How many times as long as recent handshakes a dial may take, when many nodes start at once.
  private static var slowdownLimit: Int { 16 }
  /// How long the duration of a handshake says something about the next one.
  private static var memory: TimeAmount { .seconds(60) }

  private let limits: TunnelLimits
  /// The requests in the order of their turns: the oldest first, but retries last.
  private var waiting: [Request] = []
  /// The dials in flight, the oldest first.
  private var dials: [Dial] = []
  /// The duration of recent handshakes; it rises at once, and falls gradually.
  private var handshakeTime: TimeAmount
  private var lastHandshake: (time: TimeAmount, endedAt: Instant)

  package init(limits: TunnelLimits) {
    self.limits = limits
    handshakeTime = TimeAmount(limits.initialHandshakeTime)
    lastHandshake = (Self.slowdownLimit * handshakeTime, .never)
  }

  /// How long a dial may take; slow handshakes extend this up to sixfold.
  package var timeout: TimeAmount {
    let usual = TimeAmount(limits.openTimeout)
    return min(max(usual, Self.slowdownLimit * handshakeTime), 6 * usual)
  }

  /// When the next request gets its turn, unless a dial ends earlier.
  package var nextTurn: Instant {
    guard !waiting.isEmpty else { return .never }
    let starts = dials.compactMap(\.turnStart)
    guard starts.count >= limits.handshakeLimit else { return .zero }
    return starts[0].advanced(by: max(TimeAmount(limits.turnTime), 4 * handshakeTime))
  }

  /// Returns how long packets have been waiting for the dials in flight.
  ///
  /// Dead hosts make dials hang too. So the two oldest dials don't count, and neither does a wait
  /// that recent handshakes don't explain.
  package mutating func backlog(at now: Instant) -> TimeAmount {
    if now.since(lastHandshake.endedAt) >= Self.memory { handshakeTime = .zero }
    guard let since = dials.compactMap(\.since).dropFirst(2).first else { return .zero }
    return min(now.since(since), Self.slowdownLimit * handshakeTime)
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
    let turns = dials.indices.filter { dials[$0].turnStart != nil }
    if turns.count >= limits.handshakeLimit { dials[turns[0]].turnStart = nil }
    let request = waiting.removeFirst()
    let since = request.isRetry ? nil : request.since
    dials.append(Dial(endpoint: request.endpoint, since: since, turnStart: now))
    return request
  }

  /// Ends the dial to an address, so that the next request gets its turn.
  package mutating func finish(_ endpoint: Endpoint) { dials.removeAll { $0.endpoint == endpoint } }

  /// Records the duration of a handshake, and returns how much of it any dial would have taken.
  ///
  /// One slow handshake proves nothing, because its peer may have been paused.
  package mutating func recordHandshake(_ time: TimeAmount, at now: Instant) -> TimeAmount {
    let common = min(time, exchange(&lastHandshake, with: (time, now)).time)
    handshakeTime = max(common, handshakeTime - handshakeTime.quarter)
    return common
  }
}
