// Opens and closes message streams. They carry large messages, and serve as a fallback when packets
// don't arrive.
extension Courier {
  /// Returns whether a message stream to a member has completed its handshake.
  static func hasStream(to key: MemberKey, _ node: inout LocalNode) -> Bool {
    stream(to: key, &node)?.phase == .messaging
  }

  /// Chooses the route for sending `size` bytes to a member.
  ///
  /// Data that exceeds one packet goes over a stream if a stream is open. Data that exceeds the
  /// window also opens a stream.
  mutating func chooseRoute(to key: MemberKey, for size: Int, _ node: inout LocalNode) -> Peer {
    var peer = peer(key)
    if case .relay = peer.route { return peer }
    if size > node.configuration.messages.window { openStream(to: key, &node) }
    let wantsStream = peer.route == .stream || size > node.configuration.maximumPacketSize
    peer.route = wantsStream && Self.hasStream(to: key, &node) ? .stream : .direct
    return peer
  }

  /// Opens a message stream to a member.
  ///
  /// Does nothing if such a stream exists, if a recent attempt failed, or if a limit is reached.
  /// Messages use at most a quarter of the outbound streams.
  mutating func openStream(to key: MemberKey, _ node: inout LocalNode) {
    guard !node.streams.contains(where: { $0.purpose == .messages && $0.peer == key }),
      streamOpenedAt[key].map({ node.clock.since($0) >= 4 * node.responseTimeout }) ?? true,
      let slot = node.members.slot(of: key)
    else { return }
    closeStreams(idleFor: max(Self.streamLinger, 2 * node.roundTrip), &node)
    let count = node.streams.count { $0.owner == .courier }
    guard count < node.configuration.outboundStreamLimit / 4,
      node.streams.outboundCount < node.configuration.reachabilityCheckLimit
    else { return }
    streamOpenedAt[key] = node.clock
    node.open(.messages, to: slot, for: .courier)
  }

  /// Returns whether an inbound message stream may be accepted.
  ///
  /// Messages use at most a quarter of the inbound streams, which leaves enough for state exchange
  /// and joins.
  static func mayAcceptStream(_ node: inout LocalNode) -> Bool {
    let count = node.streams.count { $0.purpose == .messages && $0.isInbound }
    return count <= node.configuration.inboundStreamLimit / 4
  }

  /// Closes the streams that have been idle for `time`, and those whose handshake has timed out.
  mutating func closeStreams(idleFor time: TimeAmount, _ node: inout LocalNode) {
    for session in node.streams where session.owner == .courier {
      let idleTime = (node.clock + node.configuration.streamTimeout).since(session.deadline)
      let isEstablished = session.phase == .messaging
      guard idleTime >= (isEstablished ? time : 2 * node.responseTimeout) else { continue }
      let isStuck = !isEstablished || node.streams.isBlocked(session.id)
      node.streams.close(session.id, isStuck ? .abort : .finish)
      if isEstablished, let peer = session.peer { streamOpenedAt[peer] = nil }
    }
  }

  static func stream(to key: MemberKey, _ node: inout LocalNode) -> StreamSession? {
    node.streams.first { $0.purpose == .messages && $0.peer == key }
  }
}
