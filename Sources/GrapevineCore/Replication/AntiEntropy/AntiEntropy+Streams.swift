// Decides when anti-entropy opens a stream, and tracks the exchanges that run over streams.
extension AntiEntropy {
  /// Why a node opens a sync stream.
  enum SyncReason {
    /// The node lacks more than packets should carry.
    case download
    /// One of the two nodes lacks many members, or lacks the other.
    case introduction
    /// Packets don't get through.
    case fallback
  }

  /// The memory that partial snapshots use, in bytes.
  var stagedSize: Int { syncs.reduce(0) { $0 + $1.snapshots.stagedSize } }

  func indexOfSync(on id: StreamID) -> Int? { syncs.lastIndex { $0.stream == id } }

  /// Returns the streams on which members have been downloading for half an interval, oldest first.
  func slowDownloads(_ node: borrowing LocalNode) -> [StreamID] {
    var streams: [StreamID] = []
    for sync in syncs where sync.download == nil && sync.expectedDigestKey == nil && !sync.isJoin {
      guard let start = node.streams.find(sync.stream)?.progressAt else { continue }
      if node.clock.since(start) >= node.interval.half { streams.append(sync.stream) }
    }
    return streams
  }

  mutating func beginSync(on id: StreamID, _ node: inout LocalNode) {
    guard let session = node.streams.find(id), session.phase != .exchanging else { return }
    node.streams.begin(.exchanging, on: id)
    node.streams.recordProgress(at: node.clock, on: id)
    // Don't announce the peer if this node is joining alone. Every member that this node learns of
    // comes from the peer, and so already knows the peer.
    let shouldAnnouncePeer = session.isInbound || node.members.liveCount > 1
    syncs.append(StreamSync(for: session, shouldAnnouncePeer: shouldAnnouncePeer, node))
  }

  /// Removes a closed stream's exchange, and returns whether that exchange delivered an update.
  @discardableResult
  mutating func endSync(on id: StreamID) -> Bool {
    guard let index = indexOfSync(on: id) else { return false }
    // A stream that waits for its turn may get it now.
    if turnDueAt < .never { turnDueAt = .zero }
    defer { syncs.releaseSpareCapacity() }
    return syncs.remove(at: index).hasProgress
  }

  /// Opens a sync stream to a peer, for updates that can't be delivered in packets.
  ///
  /// Does nothing if an outbound sync stream to this peer is already open. Also does nothing if an
  /// outbound sync stream to another peer is making progress.
  ///
  /// The back-off between streams to the peer grows, up to `maxBackoff`, while the two states still
  /// differ. The peer's host may have a new address, so attempts alternate between the advertised
  /// address and the packet's source address.
  mutating func requestSync(
    with peer: MemberKey,
    at source: Endpoint,
    for reason: SyncReason,
    maxBackoff: TimeAmount = Exchange.streamBackoffLimit,
    _ node: inout LocalNode
  ) {
    guard node.phase == .active, node.streams.outboundCount < node.configuration.outboundStreamLimit
    else { return }
    for session in node.streams where !session.isInbound && session.purpose == .sync {
      guard session.peer != peer, node.clock >= stallTime(of: session) else { return }
    }
    let now = node.clock
    let advertised = node.members.slot(of: peer).map { node.members.endpoint(inSlot: $0) } ?? source
    let target = exchanges.update(peer) { exchange -> Endpoint? in
      guard now >= exchange.streamAllowedAt else { return nil }
      defer { exchange.usesSourceAddress.toggle() }
      (exchange.unansweredCount, exchange.vainRequests) = (0, nil)
      exchange.introductionCount = 0
      exchange.streamBackoff = min(
        max(exchange.streamBackoff * 2, Exchange.firstStreamBackoff),
        maxBackoff
      )
      exchange.streamAllowedAt = now.advanced(by: exchange.streamBackoff)
      return exchange.usesSourceAddress ? source : advertised
    }
    guard let target else { return }
    if reason == .fallback { node.metrics.streamFallbacks += 1 }
    node.open(.sync, to: target, peer: peer, for: reason == .download ? .download : .antiEntropy)
  }
}
