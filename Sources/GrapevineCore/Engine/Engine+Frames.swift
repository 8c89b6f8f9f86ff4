// What is said on streams after the greeting.
extension Engine {
  mutating func take(
    _ kind: FrameKind,
    _ payload: [UInt8],
    _ index: Int
  ) throws(MalformedDatagram) {
    let bytes = payload.span
    let reader = WireReader(0..<payload.count)
    let session = node.streams[index]
    guard !session.sync.hasReceivedDone else { throw .malformed }
    switch (kind, session.phase) {
    case (.hello, .greeting) where session.peerID == nil:
      try takeHello(bytes, reader, index)
    case (.refusal, .greeting) where session.direction == .outbound:
      try takeRefusal(bytes, reader, session)
    case (.leaveAcknowledged, .greeting)
    where session.direction == .outbound && session.purpose == .leave:
      joins.leaving?.noteAcknowledged(by: session.peer)
      node.streams.drop(session.id, aborting: false)
      finishPurpose(of: session.id, isAlive: true)
    case (.digest, .exchanging):
      try takeDigest(bytes, reader, index)
    case (.delta, .exchanging):
      try takeSections(bytes, reader, index)
    case (.channel, .asking) where session.purpose == .messages:
      guard let peer = session.peer else { throw .malformed }
      let record = try ChannelRecord.read(bytes, reader)
      messaging.take(record, from: Courier.Peer(key: peer, route: .stream), &node)
    case (.inquiry, .asking) where session.purpose == .inquiry:
      try takeInquiry(bytes, reader, index)
    case (.done, .exchanging) where payload.isEmpty:
      node.streams[index].sync.hasReceivedDone = true
      if session.sync.hasProgress, session.direction == .inbound { noteUpdate() }
    default:
      throw .malformed
    }
  }

  /// Takes a piece of the peer's digest, which must go on where the last one ended.
  private mutating func takeDigest(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    _ index: Int
  ) throws(MalformedDatagram) {
    let rangeCount = try DigestRange.validate(bytes, start)
    var reader = start
    let range = try DigestRange.read(bytes, &reader)
    guard rangeCount == 1, case .entries(let count) = range.body,
      range.lower == node.streams[index].sync.expectedFrom
    else {
      throw .malformed
    }
    // A peer that knows many members is no newcomer to them.
    if count > node.configuration.crowdSize { node.streams[index].sync.isPeerNew = false }
    var answer = DigestAnswer()
    AntiEntropy.compare(bytes, start, &answer, &node)
    if let peer = node.streams[index].peer {
      noteConfirmed(answer.confirmed, by: peer)
      // A packet may have been on its way since before the peer forgot what it held.
      queries.spreads.end(for: peer, holding: answer.confirmed ?? 0, &node)
      if node.streams[index].direction == .outbound { inquiries.noteStreamAnswer(of: peer, &node) }
    }
    node.streams[index].sync.owed += answer.owed
    // Replicas that make no progress always end in a stream. One member is asked per piece.
    if !answer.incomplete.isEmpty {
      node.verifyHighestVersion(answer.incomplete[node.random.index(answer.incomplete.count)])
    }
    if !answer.tombstones.isEmpty { AntiEntropy.sayTombstones(answer.tombstones, index, &node) }
    node.streams[index].sync.expectedFrom =
      range.upper < .highest ? MemberKey(rawValue: range.upper.rawValue + 1) : nil
  }

  private mutating func takeSections(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    _ index: Int
  ) throws(MalformedDatagram) {
    var reader = start
    while !reader.isAtEnd { _ = try Section.read(bytes, &reader) }
    reader = start
    node.metrics.deltasIn += 1
    let refusedBefore = node.metrics.stateRefused
    let id = node.streams[index].id
    let sender = node.streams[index].peer
    defer {
      if node.metrics.stateRefused > refusedBefore, let peer = sender {
        antiEntropy.noteRefused(bytes.count, by: peer, now: node.clock)
      }
    }
    while !reader.isAtEnd {
      let section = try Section.reread(bytes, &reader)
      let isNewcomer =
        section.key == sender && !node.members.contains(section.key)
        && node.streams.index(of: id).map { node.streams[$0].sync.isPeerNew } == true
      var isNew = apply(section, bytes, by: .exchange, from: sender).hasProgress
      if isNewcomer, node.members.contains(section.key) { pushNewcomer(section.key) }
      if section.state?.isSnapshot == true {
        isNew = try AntiEntropy.stage(section, bytes, id, &node) || isNew
      }
      guard isNew, let index = node.streams.index(of: id) else { continue }
      node.streams[index].sync.hasProgress = true
      node.streams[index].sync.progressAt = node.clock
    }
  }

  /// Ends an outbound exchange in which both sides have said all.
  mutating func finishSyncIfDone(_ id: StreamID) {
    guard let index = node.streams.index(of: id), node.streams[index].direction == .outbound,
      node.streams[index].sync.hasReceivedDone, node.streams[index].sync.hasSentDone
    else { return }
    let session = node.streams[index]
    node.streams.drop(id, aborting: false)
    if session.sync.hasProgress { noteUpdate() }
    if session.sync.hasProgress, let peer = session.peer { antiEntropy.noteSynced(with: peer) }
    guard let ticket = session.ticket, let peer = session.peerID else { return }
    let isHeld = node.members.contains(MemberKey(peer)) || node.hasRoom(for: peer)
    joins.finish(
      ticket,
      isHeld ? .joined(peer) : .full(memberLimit: node.configuration.memberLimit),
      &node
    )
  }
}
