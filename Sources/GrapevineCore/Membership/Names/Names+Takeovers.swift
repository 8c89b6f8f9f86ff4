// Decides whether a new member may take over the name of a live member, which is allowed only if
// the current holder no longer answers.
//
// The node that the new member contacts probes the holder by packet, by stream and through relays.
// The result spreads like any other update, so no other member repeats the check.
extension Names {
  /// The result of a takeover check, for the new members that are waiting for it.
  struct TakeoverResult: Sendable {
    enum Status: Sendable {
      /// The holder can't be checked right now, so the new member should retry.
      case busy
      /// The holder answered, and keeps its name.
      case held
      /// The holder no longer answers.
      case vacant
    }

    let holder: MemberKey
    let status: Status
    /// The streams of the waiting new members.
    let streams: [StreamID]
  }

  // MARK: Requests from new members

  /// Returns whether a live member's name is free for a new member that sent a packet.
  ///
  /// Starts a check of the holder if the answer is not known yet.
  mutating func isVacant(_ slot: Int, _ node: inout LocalNode) -> Bool {
    findOrBeginTakeover(of: slot, &node).map { takeovers[$0].stage == .vacant } ?? false
  }

  /// Handles a stream from a new member that claims the name of the member in `slot`.
  ///
  /// Returns the result if it is known. Otherwise the stream waits for the check, and this returns
  /// nil.
  mutating func requestTakeover(_ id: StreamID, _ slot: Int, _ node: inout LocalNode)
    -> TakeoverResult?
  {
    let key = node.members.key(inSlot: slot)
    guard node.members.isLive(slot) else {
      return TakeoverResult(holder: key, status: .vacant, streams: [id])
    }
    // Discard an earlier answer from the holder. The holder may have crashed since then, and the
    // new member may be its restarted process.
    takeovers.removeAll { $0.holder == key && $0.stage == .held && $0.decidedAt < node.clock }
    guard let index = findOrBeginTakeover(of: slot, &node) else {
      return TakeoverResult(holder: key, status: .busy, streams: [id])
    }
    switch takeovers[index].stage {
    case .probing:
      takeovers[index].waiting.append(id)
      return nil
    case .held: return TakeoverResult(holder: key, status: .held, streams: [id])
    case .vacant: return TakeoverResult(holder: key, status: .vacant, streams: [id])
    }
  }

  /// Returns the index of the check for a live member's name, starting one if necessary.
  ///
  /// Returns nil if too many checks are running.
  private mutating func findOrBeginTakeover(of slot: Int, _ node: inout LocalNode) -> Int? {
    let key = node.members.key(inSlot: slot)
    if let index = takeovers.firstIndex(where: { $0.holder == key }) {
      // Check again if the holder was heard from after its name was found vacant.
      guard takeovers[index].stage == .vacant,
        node.members.heardAt(slot) > takeovers[index].decidedAt
      else { return index }
      takeovers.remove(at: index)
    }
    guard takeovers.count < Takeover.limit else { return nil }
    takeovers.append(
      Takeover(
        holder: key,
        sequence: node.expectAck(for: .takeover),
        endsAt: node.clock.advanced(by: node.nameCheckTimeout),
        nextPingAt: node.clock
      )
    )
    probeHolder(takeovers.count - 1, slot, &node)
    return takeovers.count - 1
  }

  /// Drops the finished checks of a removed member.
  mutating func forget(_ key: MemberKey) {
    takeovers.removeAll { $0.holder == key && $0.stage != .probing }
  }

  // MARK: Probing the holder

  private mutating func probeHolder(_ index: Int, _ slot: Int, _ node: inout LocalNode) {
    let (key, sequence) = (takeovers[index].holder, takeovers[index].sequence)
    takeovers[index].nextPingAt = node.clock.advanced(by: Takeover.pingInterval)
    node.ping(slot, sequence)
    for relay in node.randomLiveMembers(node.configuration.relayCount) where relay != slot {
      node.requestPing(of: key, via: relay, sequence)
    }
    guard takeovers[index].stream == nil,
      node.streams.outboundCount < node.configuration.reachabilityCheckLimit
    else { return }
    takeovers[index].stream = node.open(.ping, to: slot, for: .takeover)
    takeovers[index].isStreamMissing = false
  }

  /// Advances the checks that are due, and returns the next result.
  mutating func nextTakeoverResult(_ node: inout LocalNode) -> TakeoverResult? {
    while let index = takeovers.firstIndex(where: { $0.dueAt <= node.clock }) {
      let slot = node.members.slot(of: takeovers[index].holder)
      guard takeovers[index].stage == .probing else {
        takeovers.remove(at: index)
        continue
      }
      guard let slot, node.members.isLive(slot) else { return finish(index, .vacant, &node) }
      if node.clock < takeovers[index].endsAt {
        probeHolder(index, slot, &node)
      } else if takeovers[index].isStreamMissing {
        return finishAsBusy(index, &node)
      } else {
        return finish(index, takeovers[index].isBusy ? .held : .vacant, &node)
      }
    }
    return nil
  }

  /// Handles a direct or relayed ack, which proves that the holder is alive.
  mutating func handleAck(_ ack: Ping, _ node: inout LocalNode) -> TakeoverResult? {
    let index = takeovers.firstIndex {
      $0.sequence == ack.sequence && $0.holder == ack.target && $0.stage == .probing
    }
    return index.flatMap { finish($0, .held, &node) }
  }

  /// Handles the result of a stream to the holder: the key of the node that answered, or the
  /// failure.
  mutating func handleStreamResult(
    on stream: StreamID,
    _ result: Result<MemberKey, JoinFailure>,
    isConnected: Bool = true,
    _ node: inout LocalNode
  ) -> TakeoverResult? {
    let index = takeovers.firstIndex { $0.stream == stream && $0.stage == .probing }
    guard let index else { return nil }
    switch result {
    case .success(let peer):
      return finish(index, peer == takeovers[index].holder ? .held : .vacant, &node)
    case .failure(.refused):
      // A running node may be without its listener for a moment, so wait briefly for an ack.
      let grace = max(Takeover.refusalGrace, 2 * node.roundTrip)
      takeovers[index].endsAt = min(takeovers[index].endsAt, node.clock.advanced(by: grace))
      takeovers[index].nextPingAt = min(
        takeovers[index].nextPingAt,
        node.clock.advanced(by: grace.half)
      )
    case .failure(let failure):
      takeovers[index].stream = nil
      takeovers[index].isStreamMissing = failure == .busy && !isConnected
      takeovers[index].isBusy = failure == .busy && isConnected
    }
    return nil
  }

  // MARK: Results

  private mutating func finishAsBusy(_ index: Int, _ node: inout LocalNode) -> TakeoverResult {
    let takeover = takeovers.remove(at: index)
    node.acks.remove(takeover.sequence)
    if let stream = takeover.stream { node.streams.close(stream, .abort) }
    return TakeoverResult(holder: takeover.holder, status: .busy, streams: takeover.waiting)
  }

  private mutating func finish(
    _ index: Int,
    _ stage: Takeover.Stage,
    _ node: inout LocalNode
  ) -> TakeoverResult {
    let takeover = takeovers[index]
    takeovers[index].stage = stage
    takeovers[index].decidedAt = node.clock
    // A vacant name stays vacant long enough for the new member to send its whole state.
    takeovers[index].endsAt =
      stage == .vacant
      ? node.clock + node.configuration.streamTimeout
      : node.clock.advanced(by: Takeover.answerLifetime)
    takeovers[index].nextPingAt = .never
    takeovers[index].stream = nil
    takeovers[index].waiting = []
    node.acks.remove(takeover.sequence)
    if let stream = takeover.stream { node.streams.close(stream, .abort) }
    return TakeoverResult(
      holder: takeover.holder,
      status: stage == .vacant ? .vacant : .held,
      streams: takeover.waiting
    )
  }
}
