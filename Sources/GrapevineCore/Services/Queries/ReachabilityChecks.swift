/// Runs the reachability checks that the user requests.
struct ReachabilityChecks: Sendable {
  private(set) var checks: [ReachabilityCheck] = []

  var nextDue: Instant { checks.reduce(.never) { min($0, $1.deadline) } }

  func hasRoom(_ node: borrowing LocalNode) -> Bool {
    checks.count < node.configuration.reachabilityCheckLimit
      && node.streams.outboundCount < node.configuration.outboundStreamLimit
  }

  /// Starts probing a member by packet, by stream and through relays.
  ///
  /// The check ends when all probes are answered, or at `deadline`.
  ///
  /// Returns nil if `name` isn't the name of another known member, if a limit is reached, or if
  /// this node has given up its own name.
  mutating func begin(
    _ name: String,
    deadline: Instant,
    _ node: inout LocalNode
  ) -> ReachabilityTicket? {
    let configuration = node.configuration
    guard !node.isSuperseded, hasRoom(node),
      let key = node.members.key(named: name), key != node.key,
      let slot = node.members.slot(of: key)
    else { return nil }
    let ticket = ReachabilityTicket(rawValue: node.outbox.nextTicket())
    let relays = node.randomLiveMembers(configuration.relayCount + 1).filter { $0 != slot }
      .prefix(configuration.relayCount)
    var check = ReachabilityCheck(
      ticket: ticket,
      key: key,
      sequence: node.expectAck(for: .reach),
      startedAt: node.clock,
      deadline: max(deadline, node.clock.advanced(by: .nanoseconds(1))),
      result: Reachability(
        id: node.members.id(inSlot: slot),
        relays: relays.map { node.members.id(inSlot: $0) }
      )
    )
    node.ping(slot, check.sequence)
    for relay in relays { node.requestPing(of: key, via: relay, check.sequence) }
    let streamDeadline = node.clock + configuration.streamTimeout
    check.stream = node.open(
      .ping,
      to: slot,
      for: .reachability,
      deadline: min(check.deadline, streamDeadline)
    )
    checks.append(check)
    return ticket
  }

  /// Cancels a check without emitting an event.
  mutating func cancel(_ ticket: ReachabilityTicket, _ node: inout LocalNode) {
    guard let index = checks.firstIndex(where: { $0.ticket == ticket }) else { return }
    Self.cleanUp(checks.remove(at: index), &node)
  }

  private static func cleanUp(_ check: ReachabilityCheck, _ node: inout LocalNode) {
    node.acks.remove(check.sequence)
    if check.result.stream == nil, let stream = check.stream {
      node.streams.close(stream, .abort)
    }
  }

  /// Handles an ack, if it belongs to one of the checks.
  mutating func handleAck(_ ack: Ping, from peer: MemberKey, _ node: inout LocalNode) {
    guard
      let index = checks.firstIndex(where: {
        $0.sequence == ack.sequence && $0.key == ack.target
      })
    else { return }
    if peer == ack.target {
      guard checks[index].result.packets == nil else { return }
      let elapsed = node.clock.since(checks[index].startedAt)
      checks[index].result.packets = Duration(elapsed)
      if let slot = node.members.slot(of: peer) {
        node.members.recordRoundTrip(slot, elapsed)
      }
    } else if let slot = node.members.slot(of: peer) {
      let id = node.members.id(inSlot: slot)
      let result = checks[index].result
      guard result.relays.contains(id), !result.reachedBy.contains(id) else { return }
      checks[index].result.reachedBy.append(id)
    }
    finishIfComplete(index, &node)
  }

  /// Handles a reply on a stream, if the stream belongs to one of the checks.
  mutating func handleStreamReply(
    on stream: StreamID,
    from peer: MemberKey,
    _ node: inout LocalNode
  ) {
    guard
      let index = checks.firstIndex(where: { $0.stream == stream && $0.key == peer })
    else { return }
    let elapsed = node.clock.since(checks[index].startedAt)
    checks[index].result.stream = Duration(elapsed)
    finishIfComplete(index, &node)
  }

  private mutating func finishIfComplete(_ index: Int, _ node: inout LocalNode) {
    if checks[index].isComplete { finish(index, &node) }
  }

  /// Finishes the checks whose deadline has passed.
  mutating func advance(_ node: inout LocalNode) {
    while let index = checks.firstIndex(where: { $0.deadline <= node.clock }) {
      finish(index, &node)
    }
  }

  /// Finishes all checks with their partial results, because no more packets will arrive.
  mutating func finishAll(_ node: inout LocalNode) {
    while !checks.isEmpty { finish(0, &node) }
  }

  private mutating func finish(_ index: Int, _ node: inout LocalNode) {
    var check = checks.remove(at: index)
    Self.cleanUp(check, &node)
    if let slot = node.members.slot(of: check.key), node.members.heardAt(slot) > .zero {
      let silence = node.clock.since(node.members.heardAt(slot))
      check.result.silence = Duration(silence)
    }
    node.emit(.reachabilityChecked(check.ticket, check.result))
  }
}

extension GossipConfiguration {
  /// The maximum number of concurrent reachability checks.
  ///
  /// Checks may use half of the outbound streams. The other half is reserved for the protocol
  /// itself.
  @inline(__always)
  var reachabilityCheckLimit: Int { max(1, outboundStreamLimit / 2) }
}
