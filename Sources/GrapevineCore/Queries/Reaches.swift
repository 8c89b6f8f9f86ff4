/// Runs the reachability checks that the user requests.
struct Reaches: Sendable {
  private(set) var attempts: [Reach] = []

  var nextDue: Instant { attempts.reduce(.never) { min($0, $1.deadline) } }

  /// Starts probing a member by packet, by stream and through relays.
  ///
  /// The check ends when all probes are answered, or at `deadline`. Returns nil if the name is
  /// unknown or this node's own, if a limit is reached, or if this node has given up its name.
  mutating func begin(
    _ name: String,
    deadline: Instant,
    _ node: inout LocalNode
  ) -> ReachTicket? {
    let configuration = node.configuration
    guard !node.isSilent, attempts.count < configuration.reachLimit,
      node.streams.outboundCount < configuration.outboundStreamLimit,
      let key = node.members.key(named: name), key != node.key,
      let slot = node.members.slot(of: key)
    else { return nil }
    let ticket = ReachTicket(rawValue: node.outbox.takeTicket())
    let relays = node.randomLiveMembers(configuration.relayCount + 1).filter { $0 != slot }
      .prefix(configuration.relayCount)
    var reach = Reach(
      ticket: ticket,
      key: key,
      sequence: node.expectAck(for: .reach),
      startedAt: node.clock,
      deadline: max(deadline, node.clock.advanced(by: 1)),
      found: Reachability(
        id: node.members.id(inSlot: slot),
        relays: relays.map { node.members.id(inSlot: $0) }
      )
    )
    node.ping(slot, reach.sequence)
    for relay in relays { node.requestPing(of: key, by: relay, reach.sequence) }
    let longest = node.clock + configuration.streamTimeout
    reach.stream = node.open(.ping, to: slot, for: .reach, deadline: min(reach.deadline, longest))
    attempts.append(reach)
    return ticket
  }

  /// Cancels a check without emitting an event.
  mutating func cancel(_ ticket: ReachTicket, _ node: inout LocalNode) {
    guard let index = attempts.firstIndex(where: { $0.ticket == ticket }) else { return }
    Self.end(attempts.remove(at: index), &node)
  }

  private static func end(_ reach: Reach, _ node: inout LocalNode) {
    node.acks.remove(reach.sequence)
    if reach.found.stream == nil, let stream = reach.stream {
      node.streams.close(stream, .abort)
    }
  }

  /// Handles an ack, if it belongs to one of the checks.
  mutating func take(_ ack: Ping, from peer: MemberKey, _ node: inout LocalNode) {
    guard
      let index = attempts.firstIndex(where: {
        $0.sequence == ack.sequence && $0.key == ack.target
      })
    else { return }
    if peer == ack.target {
      guard attempts[index].found.packets == nil else { return }
      let elapsed = node.clock.since(attempts[index].startedAt)
      attempts[index].found.packets = .nanoseconds(Int64(clamping: elapsed))
      if let slot = node.members.slot(of: peer) {
        node.members.noteRoundTrip(slot, nanoseconds: elapsed)
      }
    } else if let slot = node.members.slot(of: peer) {
      let id = node.members.id(inSlot: slot)
      let found = attempts[index].found
      guard found.relays.contains(id), !found.reachedBy.contains(id) else { return }
      attempts[index].found.reachedBy.append(id)
    }
    finishIfComplete(index, &node)
  }

  /// Handles a reply on a stream, if the stream belongs to one of the checks.
  mutating func takeAnswer(by stream: StreamID, of peer: MemberKey, _ node: inout LocalNode) {
    guard
      let index = attempts.firstIndex(where: { $0.stream == stream && $0.key == peer })
    else { return }
    let elapsed = node.clock.since(attempts[index].startedAt)
    attempts[index].found.stream = .nanoseconds(Int64(clamping: elapsed))
    finishIfComplete(index, &node)
  }

  private mutating func finishIfComplete(_ index: Int, _ node: inout LocalNode) {
    if attempts[index].isComplete { finish(index, &node) }
  }

  /// Finishes the checks whose deadline has passed.
  mutating func advance(_ node: inout LocalNode) {
    while let index = attempts.firstIndex(where: { $0.deadline <= node.clock }) {
      finish(index, &node)
    }
  }

  /// Finishes all checks with their partial results, because no more packets will arrive.
  mutating func endAll(_ node: inout LocalNode) {
    while !attempts.isEmpty { finish(0, &node) }
  }

  private mutating func finish(_ index: Int, _ node: inout LocalNode) {
    var reach = attempts.remove(at: index)
    Self.end(reach, &node)
    if let slot = node.members.slot(of: reach.key), node.members.heardAt(slot) > .zero {
      let silence = node.clock.since(node.members.heardAt(slot))
      reach.found.silence = .nanoseconds(Int64(clamping: silence))
    }
    node.tell(.reachFinished(reach.ticket, reach.found))
  }
}

extension GossipConfiguration {
  /// The maximum number of concurrent reachability checks.
  ///
  /// The other half of the outbound streams is reserved for the protocol itself.
  @inline(__always)
  var reachLimit: Int { max(1, outboundStreamLimit / 2) }
}
