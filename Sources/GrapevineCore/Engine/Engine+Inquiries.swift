// Answers the requests of peers, and routes the replies to this node's own requests.
extension Engine {
  mutating func ask(_ outgoing: [InquiryBatch]) {
    for batch in outgoing { inquiries.ask(batch, &node) }
  }

  /// Adds a member that joined or came back to all requests that need an answer from every live
  /// member.
  mutating func addToPendingRequests(_ key: MemberKey) {
    locks.add(key, &node)
    queries.replication.addMember(key, now: node.clock)
    joins.joining.handleNewPeer(now: node.clock)
  }

  mutating func handleRequest(
    _ request: Inquiry.Request,
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    at source: Endpoint
  ) {
    if case .relayed(let inner, let route) = request, route.target != node.key {
      return inquiries.forward(inner, sequence, route, from: peer, at: source, &node)
    }
    node.metrics.requestsIn += 1
    node.send(answer(request, to: peer), sequence, to: source)
  }

  private mutating func answer(_ request: Inquiry.Request, to peer: MemberKey) -> Inquiry.Reply {
    switch request {
    case .version:
      .version(node.members.slot(of: peer).map { node.members.state($0).visible.version } ?? 0)
    case .locks(let batch): .locks(locks.answer(batch, to: peer, &node))
    case .lease(let lease): locks.answer(lease, to: peer, &node)
    case .vote(let request): .vote(answer(request, to: peer))
    case .echo(let echo):
      .echo(Echo(packetSize: min(echo.packetSize, node.configuration.maximumPacketSize)))
    case .report(let checkup, let page):
      .report(queries.checkups.page(page, for: checkup, of: peer, &node))
    case .relayed(let inner, _): answer(inner, to: peer)
    }
  }

  mutating func handleReply(
    _ reply: Inquiry.Reply,
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    at source: Endpoint
  ) {
    if inquiries.handleReply(reply, sequence, from: peer, at: source, &node) {
      deliverReply(reply, sequence, from: peer)
    }
  }

  private mutating func deliverReply(
    _ reply: Inquiry.Reply,
    _ sequence: SequenceNumber,
    from peer: MemberKey
  ) {
    switch reply {
    case .version(let version):
      queries.replication.confirm(by: peer, version: version, sequence: sequence, &node)
    case .locks(let batch): locks.handle(batch, sequence, from: peer, &node)
    case .vote(let vote): handle(vote, sequence, from: peer)
    case .lease(let lease): locks.handle(lease, sequence, from: peer, &node)
    case .echo(let echo): queries.checkups.handle(echo, sequence, from: peer, &node)
    case .report(let page): queries.checkups.handle(page, sequence, from: peer, &node)
    }
  }

  /// Handles a request on an inbound stream, or a reply on an outbound one.
  mutating func handleInquiry(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    _ session: StreamSession
  ) throws(MalformedDatagram) {
    var reader = start
    guard let peer = session.peer else { throw .malformed }
    if session.isInbound {
      let (sequence, request) = try Inquiry.readRequest(bytes, &reader)
      if case .relayed = request { throw .malformed }
      guard session.receivedCount <= Inquiries.streamRequestLimit else { throw .malformed }
      node.metrics.requestsIn += 1
      var reply: [UInt8] = []
      Inquiry.write(answer(request, to: peer), sequence, to: &reply)
      return node.streams.enqueue(.inquiry, reply, on: session.id)
    }
    let (sequence, reply) = try Inquiry.readReply(bytes, &reader)
    node.metrics.repliesIn += 1
    if session.receivedCount == session.sentCount { node.streams.close(session.id, .finish) }
    inquiries.recordStreamReply(from: peer, &node)
    deliverReply(reply, sequence, from: peer)
  }
}
