// A newcomer gets the name of a live member only where that does not answer any more.
//
// Whoever a newcomer turns to asks the holder of the name: by packets, by a stream, and by way of
// other members. What comes of it is passed on as any other update, so no second member has to ask.
extension Names {
  /// What newcomers are to be told that want a member's name.
  struct Answer: Sendable {
    enum Content: Sendable {
      /// It can't be told whether the holder still answers: come back.
      case busy
      /// The holder has answered, and keeps its name.
      case held
      /// The holder does not answer any more.
      case vacant
    }

    let holder: MemberKey
    let content: Content
    /// The newcomers' streams.
    let streams: [StreamID]
  }

  // MARK: What newcomers want

  /// Says whether the name of a live member is free for a newcomer that has sent a packet; where
  /// that is not known, the member is asked.
  mutating func isVacant(_ slot: Int, _ node: inout LocalNode) -> Bool {
    takeover(of: slot, &node).map { takeovers[$0].stage == .vacant } ?? false
  }

  /// Answers a newcomer's stream, now or once it is known whether the holder of its name still
  /// answers.
  mutating func settle(_ id: StreamID, _ slot: Int, _ node: inout LocalNode) -> Answer? {
    let key = node.members.key(inSlot: slot)
    guard node.members.isLive(slot) else {
      return Answer(holder: key, content: .vacant, streams: [id])
    }
    // Who answered a moment ago may have crashed since, and this be its next instance.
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

  /// Where it is noted who may have a live member's name, after asking that member if need be; nil
  /// where too many names are looked into.
  private mutating func takeover(of slot: Int, _ node: inout LocalNode) -> Int? {
    let key = node.members.key(inSlot: slot)
    if let index = takeovers.firstIndex(where: { $0.holder == key }) {
      // One that speaks after all is asked anew.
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

  /// A member is none any more: what was found out about its name is of no use.
  mutating func forget(_ key: MemberKey) {
    takeovers.removeAll { $0.holder == key && $0.stage != .asking }
  }

  // MARK: Asking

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

  /// Goes on with the names whose time has come; returns the next answer to newcomers.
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

  /// Takes an answer to a ping, if it is that of a holder, be it by way of another member.
  mutating func take(_ ack: Ping, _ node: inout LocalNode) -> Answer? {
    let index = takeovers.firstIndex {
      $0.sequence == ack.sequence && $0.holder == ack.target && $0.stage == .asking
    }
    return index.flatMap { conclude($0, .held, &node) }
  }

  /// Takes what came of asking a holder by stream: who answered, or why nobody did.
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
      // A listener may be gone for a moment while its node goes on.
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

  // MARK: The outcome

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
    // A free name stays so until the newcomer has told all that it has.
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
