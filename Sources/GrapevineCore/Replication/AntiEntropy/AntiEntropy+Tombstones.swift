// Tells a peer about the members that have expired here.
extension AntiEntropy {
  /// Sends a peer the tombstones of members that it considers live, and pings some of those
  /// members.
  ///
  /// A member that is still running refutes its tombstone and rejoins.
  static func sendTombstonesAndPings(
    _ tombstones: [MemberKey],
    to source: Endpoint,
    peer: MemberKey,
    _ node: inout LocalNode
  ) {
    var keys = tombstones
    node.random.shuffle(&keys)
    guard node.configuration.burst > 2 || node.random.chance(1, outOf: 2) else {
      // Send only a ping. The burst has room for just one packet, because its last packet is
      // reserved for requests to the peer.
      return node.pingExpired(keys[0], by: peer, at: source)
    }
    Self.sendTombstones(keys, to: source, &node)
    for key in keys.prefix(max(0, node.configuration.burst - 2)) {
      node.pingExpired(key, by: peer, at: source)
    }
  }

  /// Sends the statuses from the given members' tombstones.
  static func sendTombstones(
    _ keys: [MemberKey],
    to target: Endpoint,
    _ node: inout LocalNode
  ) {
    let size = PullAnswers.room(within: node.outbox.packets.remainingQuota(for: target), node)
    var bytes: [UInt8] = []
    for key in keys {
      let start = bytes.count
      node.tombstones.write(key, to: &bytes, now: node.clock)
      guard bytes.count > size else { continue }
      bytes.removeLast(bytes.count - start)
      break
    }
    PullAnswers.send([bytes], flags: [], to: target, &node)
  }
}
