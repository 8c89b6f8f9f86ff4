// Routes the channel records that arrive, and delivers the messages that they complete.
extension Messaging {
  /// Forwards a push that carries a channel record, and handles the record if it is for this node.
  @inline(never)
  mutating func handlePush(
    _ head: PushHeader,
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    from peer: MemberKey,
    via detour: MemberKey?,
    _ node: inout LocalNode
  ) throws(MalformedDatagram) {
    let section = try ChannelSection.read(bytes, start)
    guard node.members.contains(peer) else { return node.metrics.drops[.misdirected] += 1 }
    courier.forward(head, bytes, start, via: detour == peer ? nil : detour, &node)
    guard head.arc.contains(node.key) else { return }
    let route: Courier.Route = peer == section.origin ? .direct : .relay(peer)
    handle(section.record, from: Courier.Peer(key: section.origin, route: route), &node)
  }

  mutating func handle(_ record: ChannelRecord, from peer: Courier.Peer, _ node: inout LocalNode) {
    guard node.members.contains(peer.key), peer.key != node.key else {
      return node.metrics.drops[.misdirected] += 1
    }
    defer { schedule() }
    let id = record.channel
    if outgoing.table.update(id, { $0.handle(record, from: peer, &courier, &node) }) != nil {
      return recordProgress(at: node.clock)
    }
    if !incoming.contains(id), let header = record.header {
      guard makeRoomForChannel(node) else { return node.metrics.drops[.limit] += 1 }
      incoming.insert(IncomingChannel(header, at: dormant.remove(id)), as: id)
    }
    let hasCapacity = reclaimMemory(&node)
    var output = IncomingChannel.Output()
    let header = incoming.update(id) {
      output = $0.handle(
        record,
        from: peer,
        joinedAt: joinedAt,
        hasCapacity: hasCapacity,
        &courier,
        &node
      )
      return $0.channel.header
    }
    if let header { deliver(&output, of: header, &node) }
  }

  /// Closes the oldest idle channels if the table is full, and returns whether it has room.
  private mutating func makeRoomForChannel(_ node: LocalNode) -> Bool {
    let limit = node.configuration.messages.channelLimit
    guard incoming.count >= limit, node.clock >= nextClosingAt else {
      return incoming.count < limit
    }
    nextClosingAt = node.clock + .milliseconds(100)
    var count = (limit + 3) / 4
    incoming.sweep { channel in
      guard count > 0, channel.isIdle else { return true }
      count -= 1
      channel.close(into: &dormant, node)
      return false
    }
    return incoming.count < limit
  }

  private mutating func reclaimMemory(_ node: inout LocalNode) -> Bool {
    let limit = node.configuration.messages.receiveByteLimit
    if incoming.size >= limit, node.clock.since(reclaimedAt) >= .milliseconds(10) {
      reclaimedAt = node.clock
      for id in incoming.ids { incoming.update(id) { $0.dropOptionalData() } }
    }
    return incoming.size < limit
  }

  private mutating func deliver(
    _ output: inout IncomingChannel.Output,
    of header: ChannelHeader,
    _ node: inout LocalNode
  ) {
    // Report only missed broadcasts. A missed call is reported by its caller.
    if header.isBroadcast, output.missed > 0, !Mutation.messageHidesMisses.isEnabled {
      // Clamp the count, so that values from peers can't overflow the sum.
      let count = Int(min(output.missed, 1 << 30))
      courier.metrics.broadcastsMissed = min(courier.metrics.broadcastsMissed + count, 1 << 62)
      node.emit(.message(.missed(count, topic: header.topic, sender: header.sender)))
    }
    if header.isBroadcast, !output.messages.isEmpty { node.outbox.arrivals.record(at: node.clock) }
    for index in output.messages.indices {
      let (bytes, preamble, time) = exchange(&output.messages[index], with: ([], [], .zero))
      guard !header.isBroadcast else {
        deliver(ClusterMessage(sender: header.sender, topic: header.topic, payload: bytes), &node)
        continue
      }
      do {
        let call = try CallMessage.read(consume bytes, after: preamble)
        deliver(call, on: header.topic, from: header.sender, at: time, &node)
      } catch {
        node.metrics.drops[error.reason] += 1
      }
    }
  }

  mutating func deliver(_ broadcast: ClusterMessage, _ node: inout LocalNode) {
    courier.metrics.broadcastsIn += 1
    node.emit(.message(.broadcast(broadcast)))
  }

  mutating func deliver(
    _ call: CallMessage,
    on topic: String,
    from sender: MemberID,
    at arrival: Instant,
    _ node: inout LocalNode
  ) {
    let message = ClusterMessage(sender: sender, topic: topic, payload: call.payload)
    switch call.kind {
    case .send, .ask:
      courier.metrics.callsIn += 1
      let incoming = IncomingCall(
        id: call.call,
        message: message,
        isQuestion: call.kind == .ask,
        receivedAt: node.clock,
        deadline: arrival + .milliseconds(call.timeout),
        context: call.context
      )
      if node.clock < incoming.deadline { node.emit(.message(.call(incoming))) }
      return
    case .done: calls.handleResponse(message, refusal: nil, to: call.call, &node)
    case .noListener: calls.handleResponse(message, refusal: .noListener, to: call.call, &node)
    case .busy: calls.handleResponse(message, refusal: .busy, to: call.call, &node)
    case .handlerFailed:
      calls.handleResponse(message, refusal: .handlerFailed, to: call.call, &node)
    }
    recordProgress(at: node.clock)
  }
}
