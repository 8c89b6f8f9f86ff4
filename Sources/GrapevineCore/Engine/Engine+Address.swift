// Changes this node's advertised address, and samples the addresses of its peers.
extension Engine {
  /// Changes the address that this node advertises.
  package mutating func move(to endpoint: Endpoint, now: Instant) {
    tick(now)
    let incarnation = node.members.status(node.slot).incarnation
    guard node.phase == .active, endpoint != node.endpoint, incarnation < .max - 1 else { return }
    heartbeats.removeSeeds { $0 == endpoint }
    // An address change needs a new incarnation, unless no peer knows this node yet.
    let hasSentHello = node.streams.contains { !$0.isInbound && $0.phase != .connecting }
    let isKnown = hasSentHello || names.isAccepted || node.members.count > 1
    node.members.update(node.slot) {
      $0.endpoint = endpoint
      if isKnown { $0.status = MemberStatus(incarnation: incarnation + 1) }
    }
    node.emit(.moved(endpoint))
    if isKnown { pushStatus(of: node.key) }
  }

  /// Returns the addresses of up to `limit` live peers, sampled evenly.
  ///
  /// Returns seed addresses instead if the sample contains no live peer.
  package func peerEndpoints(atMost limit: Int) -> [Endpoint] {
    var endpoints: [Endpoint] = []
    let step = max(1, node.members.count / limit)
    for position in stride(from: 0, to: node.members.count, by: step) where endpoints.count < limit
    {
      let slot = node.members.slot(at: position)
      guard node.members.isLive(slot), node.members.key(inSlot: slot) != node.key else { continue }
      endpoints.append(node.members.endpoint(inSlot: slot))
    }
    return endpoints.isEmpty ? Array(heartbeats.seeds.prefix(limit)) : endpoints
  }
}
