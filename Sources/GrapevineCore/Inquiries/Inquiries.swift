/// Questions that only a member itself can answer, on their way to it.
///
/// They are whether a lock is free, or which version it holds. Who has not answered is asked by way
/// of others, too, and this node passes on what others ask.
struct Inquiries: Sendable {
  /// Pings and questions that were sent in another's place.
  private(set) var relays: [Relay] = []
  /// Questions that others may be asked to pass on.
  private var relayBudget: TokenBucket
  /// The members that have not answered a question yet, or not directly.
  private var detours: [MemberKey: Detour] = [:]

  /// The most questions on one stream.
  static let streamQuestionLimit = 256

  init(_ node: LocalNode) {
    relayBudget = TokenBucket(
      capacity: node.configuration.relayLimit,
      pause: node.interval / UInt64(node.configuration.relayLimit),
      now: node.clock
    )
  }

  var detourCount: Int { detours.count }

  /// Forgets what was found out about a former member.
  mutating func forget(_ key: MemberKey) { detours[key] = nil }
}

// MARK: Asking

extension Inquiries {
  /// Asks those members of a question that live; who has not answered for a while is asked by way
  /// of others and by stream, too.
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
    // What was asked long ago may have needed no answer in the end.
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

  /// The next members that may reach `target`: one after the other gets its turn.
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
    // Three of them may be this node, the asker and the target.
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

  /// Asks by a stream of its own whether a lock is free.
  ///
  /// Whether a member holds a version is seen, and seen to, by comparing all with it.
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
      // Half of the streams are for what a node needs itself.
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

// MARK: Answers

extension Inquiries {
  /// Takes a reply: passes it on if another has asked, else says that it is for this node.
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

  /// Passes on that a member has answered the ping of another.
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

  /// Notes by what way a member's answer came: the next question takes it at once.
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

  /// Notes that a member has answered by stream, if it was waited for longer than for a packet.
  mutating func noteStreamAnswer(of peer: MemberKey, _ node: inout LocalNode) {
    guard let detour = detours[peer], let askedAt = detour.askedAt,
      detour.isByStream || node.clock.since(askedAt) >= node.questionPatience
    else { return }
    detours[peer] = Detour(isByStream: true, syncAllowedAt: detour.syncAllowedAt)
  }
}

// MARK: For others

extension Inquiries {
  /// Asks a member in the name of another, and keeps in mind whom to tell the answer.
  ///
  /// It does so for members alone, as with pings.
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

  /// Pings a member for another, and keeps in mind whom to tell of the answer.
  ///
  /// It does so for members alone, so that strangers can't take the places that those need.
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

  /// Notes whom to tell an answer; returns the sequence number by which that is known.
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

  /// Lets go of the places for answers to others' questions that are not to come any more.
  mutating func forgetLateRelays(_ node: inout LocalNode) {
    guard !relays.isEmpty, !PlantedFault.keepRelays.isPlanted else { return }
    let now = node.clock
    for relay in relays where relay.endsAt <= now { node.acks.remove(relay.sequence) }
    relays.removeAll { $0.endsAt <= now }
  }
}

/// A ping or a question sent in another's place.
struct Relay: Sendable {
  let sequence: SequenceNumber
  let target: MemberKey
  let asker: Endpoint
  let askerSequence: SequenceNumber
  let endsAt: Instant
}

/// How a member is asked that has not answered a question by a packet of its own.
private struct Detour: Sendable {
  /// When the question was asked that has waited longest for an answer; nil if none does.
  var askedAt: Instant?
  /// When it was asked last.
  var lastAskedAt = Instant.zero
  /// The member by way of which the last answer came.
  var relay: MemberKey?
  /// How many relays a question may pass.
  var hops: UInt8 = 1
  /// Those that were asked last to pass a question on.
  var asked: [MemberKey] = []
  /// Says that the last answer came by stream.
  var isByStream = false
  /// When a stream may compare all with it again.
  var syncAllowedAt = Instant.zero
}
