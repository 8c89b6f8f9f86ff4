// When anti-entropy takes a stream, and which exchanges run over streams.
extension AntiEntropy {
  /// The memory that partial snapshots take.
  var stagedSize: Int { syncs.reduce(0) { $0 + $1.stagedSize } }

  func indexOfSync(on id: StreamID) -> Int? { syncs.lastIndex { $0.stream == id } }

  mutating func beginSync(on id: StreamID, _ node: inout LocalNode) {
    guard let session = node.streams.find(id), session.phase != .exchanging else { return }
    node.streams.begin(.exchanging, on: id)
    node.streams.recordProgress(at: node.clock, on: id)
    // A node that joins alone learns of all members from the peer, which tells them of it.
    syncs.append(StreamSync(on: id, isPeerNew: session.isInbound || node.members.liveCount > 1))
  }

  /// Forgets the exchange of a stream that has ended; returns whether it brought an update.
  @discardableResult
  mutating func endSync(on id: StreamID) -> Bool {
    indexOfSync(on: id).map { syncs.remove(at: $0).hasProgress } ?? false
  }

  /// Opens a stream to a peer that has more than packets can carry, unless one is at work already.
  ///
  /// While streams to it bring no agreement, the pause between them grows to `longestPause`, and
  /// they go in turn to the address that it has told and to the one that its packet came from: its
  /// host may have got another.
  mutating func requestSync(
    with peer: MemberKey,
    at source: Endpoint,
    isFallback: Bool,
    longestPause: UInt64 = Exchange.streamPauseLimit,
    _ node: inout LocalNode
  ) {
    guard node.phase == .active, node.streams.outboundCount < node.configuration.outboundStreamLimit
    else { return }
    let patience: UInt64 = 1_000_000_000
    for session in node.streams where !session.isInbound && session.purpose == .sync {
      guard session.peer != peer, node.clock.since(session.progressAt) >= patience else {
        return
      }
    }
    let now = node.clock
    let told = node.members.slot(of: peer).map { node.members.endpoint(inSlot: $0) } ?? source
    let target = exchanges.update(peer) { exchange -> Endpoint? in
      guard now >= exchange.streamAllowedAt else { return nil }
      defer { exchange.isSourceNext.toggle() }
      exchange.fruitless = 0
      exchange.unanswered = 0
      exchange.introductions = 0
      exchange.streamPause = min(max(exchange.streamPause * 2, patience / 4), longestPause)
      exchange.streamAllowedAt = now.advanced(by: exchange.streamPause)
      return exchange.isSourceNext ? source : told
    }
    guard let target else { return }
    if isFallback { node.metrics.streamFallbacks += 1 }
    node.open(.sync, to: target, peer: peer, for: .antiEntropy)
  }

  /// Lets a stream to a peer that had no room for one be tried again soon: the next may find some,
  /// where one that failed otherwise is likely to fail again.
  mutating func noteBusy(_ peer: MemberKey, _ node: inout LocalNode) {
    let soon = node.clock.advanced(by: node.random.number(in: 250_000_000...1_000_000_000))
    exchanges.update(peer) { exchange in
      exchange.streamPause /= 2
      exchange.streamAllowedAt = min(exchange.streamAllowedAt, soon)
    }
  }

  /// A peer has sent by stream what a limit has no room for, in a message of `size` bytes.
  mutating func noteRefused(_ size: Int, by peer: MemberKey, now: Instant) {
    exchanges.update(peer) { $0.noteRefused(size, now: now) }
  }

  /// A stream to a peer has brought something new.
  mutating func noteSynced(with peer: MemberKey) {
    exchanges.update(peer) { $0.streamPause = 0 }
  }
}
