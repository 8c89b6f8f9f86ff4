package import GrapevineCore

/// Decides when to dial each tunnel, so that only a few handshakes are in flight.
///
/// A dial to a dead host hangs without costing anything. So a dial that takes much longer than
/// recent ones continues, but no longer counts toward the limit.
package struct DialQueue {
  /// A tunnel that hasn't been dialed yet, with its first packets.
  package struct Request {
    package let endpoint: Endpoint
    /// When the first packet was submitted; nil if the peer is *doubtful*, and may not answer.
    package fileprivate(set) var since: Instant?
    package fileprivate(set) var frames: [[UInt8]] = []
    fileprivate var size: Int = 0
  }

  private struct Dial {
    let endpoint: Endpoint
    /// When its first packet was submitted; nil if the peer is doubtful.
    var since: Instant?
    let startedAt: Instant
    /// Whether it counts toward the limit.
    var hasTurn: Bool = true
  }

  /// How many times as long as recent handshakes a dial may take, when many nodes start at once.
  private static var slowdownLimit: Int { 16 }
  /// How long the duration of a handshake says something about the next one.
  private static var memory: TimeAmount { .seconds(60) }

  private let limits: TunnelLimits
  /// The requests, the oldest first; those for doubtful peers let the others pass.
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
    let starts = dials.filter(\.hasTurn).map(\.startedAt)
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

  /// Marks peers as doubtful once their dials are slow, so that a cut doesn't pass for overload.
  package mutating func doubtPeers(at now: Instant, except healthy: () -> Set<Endpoint>) {
    let oldest = (dials.compactMap(\.since) + waiting.compactMap(\.since)).min() ?? now
    guard now >= oldest + limits.turnTime else { return }
    let healthy = healthy()
    for index in dials.indices where !healthy.contains(dials[index].endpoint) {
      dials[index].since = nil
    }
    for index in waiting.indices where !healthy.contains(waiting[index].endpoint) {
      waiting[index].since = nil
    }
  }

  /// Queues a packet for an address without a tunnel; returns false if there is no room.
  package mutating func add(_ frame: [UInt8], to endpoint: Endpoint, isRetry: Bool, at now: Instant)
    -> Bool
  {
    var index = waiting.firstIndex { $0.endpoint == endpoint }
    if index == nil, waiting.count < limits.outboundLimit {
      index = waiting.count
      waiting.append(Request(endpoint: endpoint, since: isRetry ? nil : now))
    }
    guard let index, waiting[index].size + frame.count <= limits.queueLimit else { return false }
    waiting[index].frames.append(frame)
    waiting[index].size += frame.count
    return true
  }

  /// Returns a request whose turn has come, which the caller must dial.
  package mutating func next(at now: Instant) -> Request? {
    guard nextTurn <= now else { return nil }
    let turns = dials.indices.filter { dials[$0].hasTurn }
    if turns.count >= limits.handshakeLimit { dials[turns[0]].hasTurn = false }
    let request = waiting.remove(at: waiting.firstIndex { $0.since != nil } ?? 0)
    dials.append(Dial(endpoint: request.endpoint, since: request.since, startedAt: now))
    return request
  }

  /// Ends the dial to an address, so that the next request gets its turn.
  package mutating func finish(_ endpoint: Endpoint) { dials.removeAll { $0.endpoint == endpoint } }

  /// Ends a dial that has succeeded; returns how much of its delay wasn't the peer's fault.
  package mutating func succeed(_ endpoint: Endpoint, at now: Instant) -> TimeAmount {
    defer { finish(endpoint) }
    guard let dial = dials.first(where: { $0.endpoint == endpoint }), let since = dial.since else {
      return .zero
    }
    return dial.startedAt.since(since) + recordHandshake(now.since(dial.startedAt), at: now)
  }

  /// Records the duration of a handshake, and returns how much of it any dial would have taken.
  ///
  /// One slow handshake proves nothing, because its peer may have been paused.
  package mutating func recordHandshake(_ time: TimeAmount, at now: Instant) -> TimeAmount {
    let common = min(time, exchange(&lastHandshake, with: (time, now)).time)
    handshakeTime = max(common, handshakeTime - handshakeTime.quarter)
    return common
  }
}
