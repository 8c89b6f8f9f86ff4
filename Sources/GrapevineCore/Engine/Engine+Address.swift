// The address that others are told, and addresses of others that can't be right.
extension Engine {
  /// Has others told another address of this node from now on.
  package mutating func move(to endpoint: Endpoint, now: Instant) {
    tick(now)
    let incarnation = node.members.status(node.slot).incarnation
    guard node.phase == .active, endpoint != node.endpoint, incarnation < .max - 1 else { return }
    heartbeats.removeSeeds { $0 == endpoint }
    // A member's address changes with its incarnation; but where nobody knows it, it is a newcomer.
    let isKnown = names.isAccepted || node.members.count > 1
    node.members.update(node.slot) {
      $0.endpoint = endpoint
      if isKnown { $0.status = MemberStatus(incarnation: incarnation + 1) }
    }
    node.tell(.moved(endpoint))
    if isKnown { pushStatus(of: node.key) }
  }

  /// The addresses of at most `limit` live members, evenly spread among all; of seeds where no
  /// other member is live.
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
