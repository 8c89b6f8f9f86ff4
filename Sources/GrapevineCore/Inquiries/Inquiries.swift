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
  private var detours: [MemberKey: Detour] = [:]

  /// The maximum number of requests on one stream.
  static let streamQuestionLimit = 256

  init(_ node: LocalNode) {
    relayBudget = TokenBucket(
      capacity: node.configuration.relayLimit,
      pause: node.interval / UInt64(node.configuration.relayLimit),
      now: node.clock
    )
  }

  var detourCount: Int { detours.count }

  /// Drops the route of a removed member.
  mutating func forget(_ key: MemberKey) { detours[key] = nil }
}

// MARK: Requests

extension Inquiries {
  /// Sends a question to each of its live members, adding relays and streams for members that are
  /// slow to answer.
  mutating func ask(_ question: Question, _ node: inout LocalNode) {
    for key in question.members {
      guard let slot = node.members.slot(of: key), node.members.isLive(slot) else { continue }
      ask(slot, question, &node)
    }
  }

  private mutating func ask(_ slot: Int, _ question: Question, _ node: inout LocalNode) {
    let (request, sequence) = (question.request, question.sequence)
    let key = node.members.key(inSlot: slot)
    node.send(request, sequence, to: node.members.endpoint(inSlot: slot))
    let patience = node.questionPatience
    var detour = detours[key] ?? Detour()
    // Don't count an old request as unanswered, because its answer may no longer have been needed.
    if node.clock.since(detour.lastAskedAt) >= max(8 * patience, 4 * node.interval) {
      detour.askedAt = nil
    }
    let silence = node.clock.since(detour.askedAt ?? node.clock)
    detour.askedAt = detour.askedAt ?? node.clock
    detour.lastAskedAt = node.clock
    let isOverdue = silence >= patience
    if isOverdue {
      detour.relay = nil
      detour.hops = silence < 3 * patience ? 1 : Inquiry.Route.hopLimit
      detour.asked = Self.nextRelays(to: key, for: node.key, after: detour.asked.last, &node)
    }
    for relay in detour.relay.map({ [$0] }) ?? (isOverdue ? detour.asked : []) {
      let route = Inquiry.Route(target: key, hops: detour.hops)
      send(.relayed(request, route), sequence, as: node.key, by: relay, &node)
    }
    let hasRelays = isOverdue && !detour.asked.isEmpty
    if detour.isByStream || silence >= (hasRelays ? 2 : 1) * patience {
      Self.askByStream(request, sequence, of: slot, &detour, &node)
    }
    detours[key] = detour
  }

  /// Returns the next relays to try for `target`, round robin over the live members.
  private static func nextRelays(
    to target: MemberKey,
    for asker: MemberKey,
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
      if key != node.key, key != asker, key != target { chosen.append(key) }
    }
    return chosen
  }

  private mutating func send(
    _ request: Inquiry.Request,
    _ sequence: SequenceNumber,
    as asker: MemberKey,
    by relay: MemberKey,
    _ node: inout LocalNode
  ) {
    guard let slot = node.members.slot(of: relay), relayBudget.take(1, now: node.clock) else {
      return
    }
    node.send(request, sequence, as: asker, to: node.members.endpoint(inSlot: slot))
  }

  /// Sends a request over a stream instead of a packet.
  ///
  /// Lock requests use a dedicated stream. A version request starts a full sync instead, which both
  /// reveals the member's version and brings it up to date.
  private static func askByStream(
    _ request: Inquiry.Request,
    _ sequence: SequenceNumber,
    of slot: Int,
    _ detour: inout Detour,
    _ node: inout LocalNode
  ) {
    let key = node.members.key(inSlot: slot)
    let purpose: StreamPurpose = request == .version ? .sync : .inquiry
    var stream = node.streams.last {
      !$0.isInbound && $0.purpose == purpose && $0.peer == key
        && (purpose == .sync || $0.sentCount < streamQuestionLimit)
    }?.id
    if stream == nil {
      // Reserve half of the outbound streams for the node's own protocol traffic.
      guard node.streams.outboundCount < node.configuration.reachLimit,
        purpose != .sync || node.clock >= detour.syncAllowedAt
      else { return }
      stream = node.open(purpose, to: slot, for: .inquiries)
      if purpose == .sync { detour.syncAllowedAt = node.clock.advanced(by: node.interval / 2) }
    }
    guard purpose == .inquiry, let stream else { return }
    var question: [UInt8] = []
    Inquiry.write(request, sequence, to: &question)
    node.metrics.requestsOut += 1
    node.streams.enqueue(.inquiry, question, on: stream)
    node.flush(stream)
  }
}

// MARK: Replies

extension Inquiries {
  /// Forwards a reply to a relayed request, and returns whether the reply is for this node instead.
  mutating func take(
    _ reply: Inquiry.Reply,
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    at source: Endpoint,
    _ node: inout LocalNode
  ) -> Bool {
    node.metrics.repliesIn += 1
    noteAnswer(of: peer, at: source, &node)
    guard let relay = takeRelay(sequence, peer, &node) else { return true }
    node.send(reply, relay.askerSequence, as: peer, to: relay.asker)
    return false
  }

  /// Forwards the ack of a relayed ping to the member that requested it.
  mutating func take(_ ack: Ping, _ node: inout LocalNode) {
    guard let relay = takeRelay(ack.sequence, ack.target, &node) else { return }
    node.acknowledge(relay.askerSequence, relay.target, to: relay.asker)
  }

  private mutating func takeRelay(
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
  private mutating func noteAnswer(
    of peer: MemberKey,
    at source: Endpoint,
    _ node: inout LocalNode
  ) {
    guard let detour = detours[peer] else { return }
    let relay = detour.asked.first { key in
      node.members.slot(of: key).map { node.members.endpoint(inSlot: $0) } == source
    }
    detours[peer] = relay.map { Detour(relay: $0, hops: detour.hops, asked: detour.asked) }
  }

  /// Switches a member to streams if it replied over a stream after the packet timeout had passed.
  mutating func noteStreamAnswer(of peer: MemberKey, _ node: inout LocalNode) {
    guard let detour = detours[peer], let askedAt = detour.askedAt,
      detour.isByStream || node.clock.since(askedAt) >= node.questionPatience
    else { return }
    detours[peer] = Detour(isByStream: true, syncAllowedAt: detour.syncAllowedAt)
  }
}

// MARK: Relaying

extension Inquiries {
  /// Forwards a request on behalf of `peer`, and records where to send the reply.
  ///
  /// As with pings, only known members can use this node as a relay.
  mutating func passOn(
    _ question: Inquiry.Request,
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
    guard hasRoomForRelay(&node) else { return }
    node.metrics.requestsIn += 1
    let relayed = addRelay(to: target, for: source, sequence, &node)
    node.send(question, relayed, as: peer, to: node.members.endpoint(inSlot: slot))
    guard route.hops > 1 else { return }
    var detour = detours[target] ?? Detour()
    if let next = detour.relay, next != peer {
      detour.asked = [next]
    } else {
      detour.asked = Self.nextRelays(to: target, for: peer, after: detour.asked.last, &node)
    }
    detours[target] = detour
    let rest = Inquiry.Route(target: target, hops: route.hops - 1)
    for next in detour.asked {
      send(.relayed(question, rest), relayed, as: peer, by: next, &node)
    }
  }

  /// Pings a member on behalf of `peer`, and records where to send the ack.
  ///
  /// Only known members can request this, so that unknown senders can't use up the relay capacity.
  mutating func passOn(
    _ request: PingRequest,
    from peer: MemberKey,
    at source: Endpoint,
    _ node: inout LocalNode
  ) {
    guard node.members.contains(peer), let slot = node.members.slot(of: request.target) else {
      node.metrics.drops[.misdirected] += 1
      return
    }
    guard hasRoomForRelay(&node) else { return }
    node.metrics.relaysIn += 1
    guard request.target != node.key else {
      return node.acknowledge(request.sequence, node.key, to: source)
    }
    node.ping(slot, addRelay(to: request.target, for: source, request.sequence, &node))
  }

  private mutating func hasRoomForRelay(_ node: inout LocalNode) -> Bool {
    forgetLateRelays(&node)
    guard relays.count >= node.configuration.relayLimit, !PlantedFault.keepRelays.isPlanted else {
      return true
    }
    node.metrics.drops[.limit] += 1
    return false
  }

  /// Records where to forward an answer, and returns the sequence number that the answer will
  /// carry.
  private mutating func addRelay(
    to target: MemberKey,
    for asker: Endpoint,
    _ askerSequence: SequenceNumber,
    _ node: inout LocalNode
  ) -> SequenceNumber {
    let relay = Relay(
      sequence: node.expectAck(for: .relay),
      target: target,
      asker: asker,
      askerSequence: askerSequence,
      endsAt: node.clock.advanced(by: 2 * node.patience)
    )
    relays.append(relay)
    return relay.sequence
  }

  /// Removes relayed requests whose answer has timed out.
  mutating func forgetLateRelays(_ node: inout LocalNode) {
    guard !relays.isEmpty, !PlantedFault.keepRelays.isPlanted else { return }
    let now = node.clock
    for relay in relays where relay.endsAt <= now { node.acks.remove(relay.sequence) }
    relays.removeAll { $0.endsAt <= now }
  }
}

/// A ping or request that this node forwarded on behalf of another member.
struct Relay: Sendable {
  let sequence: SequenceNumber
  let target: MemberKey
  let asker: Endpoint
  let askerSequence: SequenceNumber
  let endsAt: Instant
}

/// The routing state for a member that has not answered a request directly.
private struct Detour: Sendable {
  /// When the oldest unanswered request was sent; nil if there is none.
  var askedAt: Instant?
  /// When the latest request was sent.
  var lastAskedAt = Instant.zero
  /// The relay through which the last reply arrived.
  var relay: MemberKey?
  /// The maximum number of relays that a request may pass through.
  var hops: UInt8 = 1
  /// The relays that were tried most recently.
  var asked: [MemberKey] = []
  /// Whether the last reply arrived over a stream.
  var isByStream = false
  /// The earliest time for the next full sync with the member.
  var syncAllowedAt = Instant.zero
}
