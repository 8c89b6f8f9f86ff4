/// Routes lock and version requests to members: directly, through relays, or over a stream.
///
/// A member that doesn't answer directly is also asked through relays. This node in turn relays
/// requests and pings for other members.
struct Inquiries: Sendable {
  /// The pings and requests that this node relayed and that still await an answer.
  private(set) var relays: [Relay] = []
  /// Limits the rate of requests that this node sends through relays.
  private var relayBudget: TokenBucket
  /// The routing state of members that have an unanswered request or last answered indirectly.
  private var routes: [MemberKey: IndirectRoute] = [:]

  /// The maximum number of requests on one stream.
  static let streamRequestLimit = 256

  init(_ node: LocalNode) {
    relayBudget = TokenBucket(
      capacity: node.configuration.relayLimit,
      refillInterval: node.interval / node.configuration.relayLimit,
      now: node.clock
    )
  }

  var routeCount: Int { routes.count }

  /// Drops the route of a removed member.
  mutating func forget(_ key: MemberKey) {
    routes[key] = nil
    routes.releaseSpareCapacity()
  }
}

// MARK: Requests

extension Inquiries {
  /// Sends an inquiry to each of its live members, adding relays and streams for members that are
  /// slow to answer.
  mutating func ask(_ batch: InquiryBatch, _ node: inout LocalNode) {
    for key in batch.members {
      guard let slot = node.members.slot(of: key), node.members.isLive(slot) else { continue }
      ask(slot, batch, &node)
    }
  }

  private mutating func ask(_ slot: Int, _ batch: InquiryBatch, _ node: inout LocalNode) {
    let (request, sequence) = (batch.request, batch.sequence)
    let key = node.members.key(inSlot: slot)
    node.send(request, sequence, to: node.members.endpoint(inSlot: slot))
    let timeout = node.directReplyTimeout
    var routing = routes[key] ?? IndirectRoute()
    // Don't count an old request as unanswered, because this node may have stopped waiting for it.
    if node.clock.since(routing.lastSentAt) >= max(8 * timeout, 4 * node.interval) {
      routing.waitingSince = nil
    }
    let silence = node.clock.since(routing.waitingSince ?? node.clock)
    routing.waitingSince = routing.waitingSince ?? node.clock
    routing.lastSentAt = node.clock
    let isOverdue = silence >= timeout
    if isOverdue {
      routing.relay = nil
      routing.hops = silence < 3 * timeout ? 1 : Inquiry.Route.hopLimit
      routing.triedRelays = Self.nextRelays(
        to: key,
        for: node.key,
        after: routing.triedRelays.last,
        &node
      )
    }
    for relay in routing.relay.map({ [$0] }) ?? (isOverdue ? routing.triedRelays : []) {
      let route = Inquiry.Route(target: key, hops: routing.hops)
      send(.relayed(request, route), sequence, as: node.key, via: relay, &node)
    }
    let hasRelays = isOverdue && !routing.triedRelays.isEmpty
    if routing.usesStream || silence >= (hasRelays ? 2 : 1) * timeout {
      Self.askByStream(request, sequence, of: slot, &routing, &node)
    }
    routes[key] = routing
  }

  /// Returns the next relays to try for `target`: a proven one, and then all live members in turn.
  private static func nextRelays(
    to target: MemberKey,
    for requester: MemberKey,
    after last: MemberKey?,
    _ node: inout LocalNode
  ) -> [MemberKey] {
    let count = node.members.liveCount
    guard count > 0 else { return [] }
    var rank = last.map { node.members.liveRank(atOrAbove: $0) + 1 } ?? node.random.index(count)
    var chosen: [MemberKey] = []
    // Allow for skipping three members: this node, the requester and the target.
    for _ in 0..<min(count, node.configuration.relayCount + 3)
    where chosen.count < node.configuration.relayCount {
      let key = node.members.key(inSlot: node.members.slot(atLiveRank: rank % count))
      rank += 1
      if key != node.key, key != requester, key != target { chosen.append(key) }
    }
    let proven = node.provenRelays.filter { !(chosen + [requester, target]).contains($0) }
    return chosen.count > 1 ? proven + chosen.dropLast(proven.count) : chosen
  }

  private mutating func send(
    _ request: Inquiry.Request,
    _ sequence: SequenceNumber,
    as requester: MemberKey,
    via relay: MemberKey,
    _ node: inout LocalNode
  ) {
    guard let slot = node.members.slot(of: relay), relayBudget.consume(1, now: node.clock) else {
      return
    }
    node.send(request, sequence, as: requester, to: node.members.endpoint(inSlot: slot))
  }

  /// Sends a request over a stream instead of a packet.
  ///
  /// Lock requests use a dedicated stream. A version request starts a full sync instead, which
  /// reveals the member's version and also brings the member up to date.
  private static func askByStream(
    _ request: Inquiry.Request,
    _ sequence: SequenceNumber,
    of slot: Int,
    _ routing: inout IndirectRoute,
    _ node: inout LocalNode
  ) {
    let key = node.members.key(inSlot: slot)
    let purpose: StreamPurpose = request == .version ? .sync : .inquiry
    var stream = node.streams.last {
      !$0.isInbound && $0.purpose == purpose && $0.peer == key
        && (purpose == .sync || $0.sentCount < streamRequestLimit)
    }?.id
    if stream == nil {
      // Reserve half of the outbound streams for the node's own protocol traffic.
      guard node.streams.outboundCount < node.configuration.reachabilityCheckLimit,
        purpose != .sync || node.clock >= routing.syncAllowedAt
      else { return }
      stream = node.open(purpose, to: slot, for: .inquiries)
      if purpose == .sync { routing.syncAllowedAt = node.clock.advanced(by: node.interval.half) }
    }
    guard purpose == .inquiry, let stream else { return }
    var payload: [UInt8] = []
    Inquiry.write(request, sequence, to: &payload)
    node.metrics.requestsOut += 1
    node.streams.enqueue(.inquiry, payload, on: stream)
    node.flush(stream)
  }
}

// MARK: Replies

extension Inquiries {
  /// Handles a reply, and returns whether it is meant for this node.
  ///
  /// If this node only relayed the request, it forwards the reply to the requester.
  mutating func handleReply(
    _ reply: Inquiry.Reply,
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    at source: Endpoint,
    _ node: inout LocalNode
  ) -> Bool {
    node.metrics.repliesIn += 1
    recordReply(from: peer, at: source, &node)
    guard let relay = removeRelay(sequence, peer, &node) else { return true }
    node.send(reply, relay.requesterSequence, as: peer, to: relay.requester)
    node.recordRelaying()
    return false
  }

  /// Forwards an ack to the member that asked this node to relay the ping.
  mutating func forwardAck(_ ack: Ping, _ node: inout LocalNode) {
    guard let relay = removeRelay(ack.sequence, ack.target, &node) else { return }
    node.acknowledge(relay.requesterSequence, relay.target, to: relay.requester)
    node.recordRelaying()
  }

  private mutating func removeRelay(
    _ sequence: SequenceNumber,
    _ target: MemberKey,
    _ node: inout LocalNode
  ) -> Relay? {
    guard let index = relays.firstIndex(where: { $0.sequence == sequence && $0.target == target })
    else { return nil }
    node.acks.remove(sequence)
    return relays.remove(at: index)
  }

  /// Records the route of a member's reply, so that the next request uses that route immediately.
  private mutating func recordReply(
    from peer: MemberKey,
    at source: Endpoint,
    _ node: inout LocalNode
  ) {
    guard let routing = routes[peer] else { return }
    let relay = routing.triedRelays.first { key in
      node.members.slot(of: key).map { node.members.endpoint(inSlot: $0) } == source
    }
    node.connections.lastRelay = relay ?? node.connections.lastRelay
    routes[peer] = relay.map {
      IndirectRoute(relay: $0, hops: routing.hops, triedRelays: routing.triedRelays)
    }
  }

  /// Sends later requests to a member over streams, if its packet reply was overdue when its stream
  /// reply arrived.
  mutating func recordStreamReply(from peer: MemberKey, _ node: inout LocalNode) {
    guard let routing = routes[peer], let askedAt = routing.waitingSince,
      routing.usesStream || node.clock.since(askedAt) >= node.directReplyTimeout
    else { return }
    routes[peer] = IndirectRoute(usesStream: true, syncAllowedAt: routing.syncAllowedAt)
  }
}

// MARK: Relaying

extension Inquiries {
  /// Forwards a request on behalf of `peer`, and records where to send the reply.
  ///
  /// As with pings, only known members can use this node as a relay.
  mutating func forward(
    _ request: Inquiry.Request,
    _ sequence: SequenceNumber,
    _ route: Inquiry.Route,
    from peer: MemberKey,
    at source: Endpoint,
    _ node: inout LocalNode
  ) {
    let target = route.target
    guard node.members.contains(peer), peer != target, let slot = node.members.slot(of: target)
    else {
      node.metrics.drops[.misdirected] += 1
      return
    }
    guard hasRelayCapacity(&node) else { return }
    node.metrics.requestsIn += 1
    let relayed = addRelay(to: target, for: source, sequence, &node)
    node.send(request, relayed, as: peer, to: node.members.endpoint(inSlot: slot))
    guard route.hops > 1 else { return }
    var routing = routes[target] ?? IndirectRoute()
    if let next = routing.relay, next != peer {
      routing.triedRelays = [next]
    } else {
      routing.triedRelays = Self.nextRelays(
        to: target,
        for: peer,
        after: routing.triedRelays.last,
        &node
      )
    }
    routes[target] = routing
    let remainingRoute = Inquiry.Route(target: target, hops: route.hops - 1)
    for next in routing.triedRelays {
      send(.relayed(request, remainingRoute), relayed, as: peer, via: next, &node)
    }
  }

  /// Pings a member on behalf of `peer`, and records where to send the ack.
  ///
  /// Only known members can request this, so that unknown senders can't use up the relay capacity.
  mutating func forward(
    _ request: PingRequest,
    from peer: MemberKey,
    at source: Endpoint,
    _ node: inout LocalNode
  ) {
    guard node.members.contains(peer), let slot = node.members.slot(of: request.target) else {
      node.metrics.drops[.misdirected] += 1
      return
    }
    guard hasRelayCapacity(&node) else { return }
    node.metrics.relaysIn += 1
    guard request.target != node.key else {
      return node.acknowledge(request.sequence, node.key, to: source)
    }
    node.ping(slot, addRelay(to: request.target, for: source, request.sequence, &node))
  }

  private mutating func hasRelayCapacity(_ node: inout LocalNode) -> Bool {
    expireRelays(&node)
    guard relays.count >= node.configuration.relayLimit, !Mutation.keepRelays.isEnabled else {
      return true
    }
    node.metrics.drops[.limit] += 1
    return false
  }

  /// Records where to forward an answer, and returns the sequence number that the answer will
  /// carry.
  private mutating func addRelay(
    to target: MemberKey,
    for requester: Endpoint,
    _ requesterSequence: SequenceNumber,
    _ node: inout LocalNode
  ) -> SequenceNumber {
    let relay = Relay(
      sequence: node.expectAck(for: .relay),
      target: target,
      requester: requester,
      requesterSequence: requesterSequence,
      expiresAt: node.clock.advanced(by: 2 * node.responseTimeout)
    )
    relays.append(relay)
    return relay.sequence
  }

  /// Removes relayed requests whose answer has timed out.
  mutating func expireRelays(_ node: inout LocalNode) {
    guard !relays.isEmpty, !Mutation.keepRelays.isEnabled else { return }
    let now = node.clock
    for relay in relays where relay.expiresAt <= now { node.acks.remove(relay.sequence) }
    relays.removeAll { $0.expiresAt <= now }
    relays.releaseSpareCapacity()
  }
}

/// A ping or request that this node forwarded on behalf of another member.
struct Relay: Sendable {
  let sequence: SequenceNumber
  let target: MemberKey
  let requester: Endpoint
  let requesterSequence: SequenceNumber
  let expiresAt: Instant
}

/// The routing state for a member that has not answered a request directly.
private struct IndirectRoute: Sendable {
  /// When the oldest unanswered request was sent; nil if there is none.
  var waitingSince: Instant?
  /// When the latest request was sent.
  var lastSentAt = Instant.zero
  /// The relay through which the last reply arrived.
  var relay: MemberKey?
  /// The maximum number of relays that a request may pass through.
  var hops: UInt8 = 1
  /// The relays that were tried most recently.
  var triedRelays: [MemberKey] = []
  /// Whether the last reply arrived over a stream.
  var usesStream = false
  /// The earliest time for the next full sync with the member.
  var syncAllowedAt = Instant.zero
}
