// Decides whether a new member may take over the name of a live member, which is allowed only if
// the current holder no longer answers.
//
// The node that the new member contacts probes the holder by packet, by stream and through relays.
// The result spreads like any other update, so no other member repeats the check.
extension Names {
  /// The result of a takeover check, for the new members that are waiting for it.
  struct Answer: Sendable {
    enum Content: Sendable {
      /// The holder can't be checked right now, so the new member should retry.
      case busy
      /// The holder answered, and keeps its name.
      case held
      /// The holder no longer answers.
      case vacant
    }

    let holder: MemberKey
    let content: Content
    /// The streams of the waiting new members.
    let streams: [StreamID]
  }

  // MARK: Requests from new members

  /// Returns whether a live member's name is free for a new member that sent a packet.
  ///
  /// Starts a check of the holder if the answer is not known yet.
  mutating func isVacant(_ slot: Int, _ node: inout LocalNode) -> Bool {
    takeover(of: slot, &node).map { takeovers[$0].stage == .vacant } ?? false
  }

  /// Handles a new member's stream that claims the name of the member in `slot`.
  ///
  /// Returns the result if it is known. Otherwise the stream waits for the check, and this returns
  /// nil.
  mutating func settle(_ id: StreamID, _ slot: Int, _ node: inout LocalNode) -> Answer? {
    let key = node.members.key(inSlot: slot)
    guard node.members.isLive(slot) else {
      return Answer(holder: key, content: .vacant, streams: [id])
    }
    // Discard an earlier answer: the holder may have crashed since, and this may be its restart.
    takeovers.removeAll { $0.holder == key && $0.stage == .held && $0.knownAt < node.clock }
    guard let index = takeover(of: slot, &node) else {
      return Answer(holder: key, content: .busy, streams: [id])
    }
    switch takeovers[index].stage {
    case .asking:
      takeovers[index].waiting.append(id)
      return nil
    case .held: return Answer(holder: key, content: .held, streams: [id])
    case .vacant: return Answer(holder: key, content: .vacant, streams: [id])
    }
  }

  /// Returns the index of the check for a live member's name, starting one if necessary.
  ///
  /// Returns nil if too many checks are running.
  private mutating func takeover(of slot: Int, _ node: inout LocalNode) -> Int? {
    let key = node.members.key(inSlot: slot)
    if let index = takeovers.firstIndex(where: { $0.holder == key }) {
      // Check again if the holder was heard from after its name was found vacant.
      guard takeovers[index].stage == .vacant,
        node.members.heardAt(slot) > takeovers[index].knownAt
      else { return index }
      takeovers.remove(at: index)
    }
    guard takeovers.count < Takeover.limit else { return nil }
    takeovers.append(
      Takeover(
        holder: key,
        sequence: node.expectAck(for: .takeover),
        endsAt: node.clock.advanced(by: node.namePatience),
        askAt: node.clock
      )
    )
    askHolder(takeovers.count - 1, slot, &node)
    return takeovers.count - 1
  }

  /// Drops the finished checks of a removed member.
  mutating func forget(_ key: MemberKey) {
    takeovers.removeAll { $0.holder == key && $0.stage != .asking }
  }

  // MARK: Probing the holder

  private mutating func askHolder(_ index: Int, _ slot: Int, _ node: inout LocalNode) {
    let (key, sequence) = (takeovers[index].holder, takeovers[index].sequence)
    takeovers[index].askAt = node.clock.advanced(by: Takeover.pause)
    node.ping(slot, sequence)
    for relay in node.randomLiveMembers(node.configuration.relayCount) where relay != slot {
      node.requestPing(of: key, by: relay, sequence)
    }
    guard takeovers[index].stream == nil,
      node.streams.outboundCount < node.configuration.reachLimit
    else { return }
    takeovers[index].stream = node.open(.ping, to: slot, for: .takeover)
    takeovers[index].isStreamMissing = false
  }

  /// Advances the checks that are due, and returns the next result.
  mutating func nextAnswer(_ node: inout LocalNode) -> Answer? {
    while let index = takeovers.firstIndex(where: { $0.dueAt <= node.clock }) {
      let slot = node.members.slot(of: takeovers[index].holder)
      guard takeovers[index].stage == .asking else {
        takeovers.remove(at: index)
        continue
      }
      guard let slot, node.members.isLive(slot) else { return conclude(index, .vacant, &node) }
      if node.clock < takeovers[index].endsAt {
        askHolder(index, slot, &node)
      } else if takeovers[index].isStreamMissing {
        return putOff(index, &node)
      } else {
        return conclude(index, takeovers[index].isBusy ? .held : .vacant, &node)
      }
    }
    return nil
  }

  /// Handles a direct or relayed ack, which proves that the holder is alive.
  mutating func take(_ ack: Ping, _ node: inout LocalNode) -> Answer? {
    let index = takeovers.firstIndex {
      $0.sequence == ack.sequence && $0.holder == ack.target && $0.stage == .asking
    }
    return index.flatMap { conclude($0, .held, &node) }
  }

  /// Handles the result of a stream to the holder: the key of the node that answered, or the
  /// failure.
  mutating func takeAnswer(
    by stream: StreamID,
    _ answer: Result<MemberKey, JoinFailure>,
    isConnected: Bool = true,
    _ node: inout LocalNode
  ) -> Answer? {
    let index = takeovers.firstIndex { $0.stream == stream && $0.stage == .asking }
    guard let index else { return nil }
    switch answer {
    case .success(let peer):
      return conclude(index, peer == takeovers[index].holder ? .held : .vacant, &node)
    case .failure(.refused):
      // A running node may be without its listener for a moment, so wait briefly for an ack.
      let grace = max(Takeover.refusalGrace, 2 * node.roundTrip)
      takeovers[index].endsAt = min(takeovers[index].endsAt, node.clock.advanced(by: grace))
      takeovers[index].askAt = min(takeovers[index].askAt, node.clock.advanced(by: grace / 2))
    case .failure(let failure):
      takeovers[index].stream = nil
      takeovers[index].isStreamMissing = failure == .busy && !isConnected
      takeovers[index].isBusy = failure == .busy && isConnected
    }
    return nil
  }

  // MARK: Results

  private mutating func putOff(_ index: Int, _ node: inout LocalNode) -> Answer {
    let takeover = takeovers.remove(at: index)
    node.acks.remove(takeover.sequence)
    if let stream = takeover.stream { node.streams.close(stream, .abort) }
    return Answer(holder: takeover.holder, content: .busy, streams: takeover.waiting)
  }

  private mutating func conclude(
    _ index: Int,
    _ stage: Takeover.Stage,
    _ node: inout LocalNode
  ) -> Answer {
    let takeover = takeovers[index]
    takeovers[index].stage = stage
    takeovers[index].knownAt = node.clock
    // A vacant name stays vacant long enough for the new member to send its whole state.
    takeovers[index].endsAt =
      stage == .vacant
      ? node.clock + node.configuration.streamTimeout
      : node.clock.advanced(by: Takeover.answerLifetime)
    takeovers[index].askAt = .never
    takeovers[index].stream = nil
    takeovers[index].waiting = []
    node.acks.remove(takeover.sequence)
    if let stream = takeover.stream { node.streams.close(stream, .abort) }
    return Answer(
      holder: takeover.holder,
      content: stage == .vacant ? .vacant : .held,
      streams: takeover.waiting
    )
  }
}
