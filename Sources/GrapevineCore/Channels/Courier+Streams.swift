// The streams that carry large messages, and those that packets fail to bring.
extension Courier {
  /// Says whether a member has answered on a stream.
  static func hasStream(to key: MemberKey, _ node: inout LocalNode) -> Bool {
    stream(to: key, &node)?.phase == .asking
  }

  /// The way for `size` bytes to a member: much goes over a stream, as soon as one is open.
  mutating func way(to key: MemberKey, for size: Int, _ node: inout LocalNode) -> Peer {
    var peer = peer(key)
    if case .relay = peer.route { return peer }
    if size > node.configuration.messages.window { openStream(to: key, &node) }
    let wantsStream = peer.route == .stream || size > node.configuration.maximumPacketSize
    peer.route = wantsStream && Self.hasStream(to: key, &node) ? .stream : .direct
    return peer
  }

  /// Opens a stream to a member, unless there is one, or no room, or one has just failed.
  ///
  /// Messages take at most a quarter of the streams.
  mutating func openStream(to key: MemberKey, _ node: inout LocalNode) {
    guard !node.streams.contains(where: { $0.purpose == .messages && $0.peer == key }),
      openedAt[key].map({ node.clock.since($0) >= 4 * node.patience }) ?? true,
      let slot = node.members.slot(of: key)
    else { return }
    closeStreams(idleFor: max(Self.streamLinger, 2 * node.roundTrip), &node)
    let count = node.streams.count { $0.owner == .courier }
    guard count < node.configuration.outboundStreamLimit / 4,
      node.streams.outboundCount < node.configuration.reachLimit
    else { return }
    openedAt[key] = node.clock
    node.open(.messages, to: slot, for: .courier)
  }

  /// Says whether a stream that a peer has opened for messages leaves enough to state and joins.
  static func mayAcceptStream(_ node: inout LocalNode) -> Bool {
    let count = node.streams.count { $0.purpose == .messages && $0.isInbound }
    return count <= node.configuration.inboundStreamLimit / 4
  }

  /// Closes the streams that have been idle for a time, and those that nobody answers.
  mutating func closeStreams(idleFor time: UInt64, _ node: inout LocalNode) {
    for session in node.streams where session.owner == .courier {
      let idleTime = (node.clock + node.configuration.streamTimeout).since(session.deadline)
      let isAnswered = session.phase == .asking
      guard idleTime >= (isAnswered ? time : 2 * node.patience) else { continue }
      let isStuck = !isAnswered || node.streams.isBlocked(session.id)
      node.streams.close(session.id, isStuck ? .abort : .finish)
      if isAnswered, let peer = session.peer { openedAt[peer] = nil }
    }
  }

  static func stream(to key: MemberKey, _ node: inout LocalNode) -> StreamSession? {
    node.streams.first { $0.purpose == .messages && $0.peer == key }
  }
}
