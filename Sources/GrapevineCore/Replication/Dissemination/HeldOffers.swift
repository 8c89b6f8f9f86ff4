/// Holds offers back until this node has the offered change, so that its arc can pull from it.
///
/// An *offer* is a push that only points to a version. It stands for a change that is too large to
/// push.
struct HeldOffers: Sendable {
  private struct Offer {
    let key: MemberKey
    let header: PushHeader
    let isShared: Bool
    /// The version at which the offer is forwarded next.
    var version: Version
    /// The highest version that was offered, for which the offer is forwarded once more.
    var latest: Version
    var arrivedAt: Instant
  }

  private var offers: [Offer] = []

  /// The maximum number of held offers; heartbeats tell the arcs of further ones.
  static var limit: Int { 64 }

  var count: Int { offers.count }

  /// Offers the version that this node holds of a member to an arc; a shared offer has a turn.
  static func send(
    _ slot: Int,
    after header: PushHeader,
    turn: UInt32?,
    _ trees: Trees,
    _ node: inout LocalNode
  ) {
    var bytes: [UInt8] = []
    if let turn { Signal.turn(turn).writeSection(of: node.key, to: &bytes) }
    let section = Section.begin(node.members.key(inSlot: slot), in: &bytes)
    Section.write(pointerTo: node.members.state(slot).version, to: &bytes)
    Section.end(section, in: &bytes)
    // Each receiver fetches the change from this node, so the tree is that of a large push.
    let branches =
      turn == nil
      ? trees.branches(after: header, &node)
      : trees.sharedBranches(after: header, size: StatePush.sizeLimit, in: nil, &node)
    if !branches.isEmpty { node.metrics.pushesOut += 1 }
    for branch in branches { Trees.send(bytes, to: branch, hops: header.hops + 1, &node) }
  }

  mutating func add(
    _ key: MemberKey,
    at version: Version,
    _ header: PushHeader,
    isShared: Bool,
    now: Instant
  ) {
    let known = offers.firstIndex {
      $0.key == key && $0.header.arc == header.arc && $0.isShared == isShared
        && $0.header.isLocal == header.isLocal
    }
    if let known {
      (offers[known].latest, offers[known].arrivedAt) = (max(offers[known].latest, version), now)
    } else if offers.count < Self.limit {
      offers.append(
        Offer(
          key: key,
          header: header,
          isShared: isShared,
          version: version,
          latest: version,
          arrivedAt: now
        )
      )
    }
  }

  /// Forwards the offers whose changes have arrived.
  mutating func forward(turn: UInt32, _ trees: Trees, _ node: inout LocalNode) {
    offers = offers.compactMap { offer in
      guard let slot = node.members.slot(of: offer.key) else { return nil }
      let version = node.members.state(slot).version
      guard version >= offer.version else { return offer }
      Self.send(slot, after: offer.header, turn: offer.isShared ? turn : nil, trees, &node)
      var rest = offer
      rest.version = offer.latest
      return version < offer.latest ? rest : nil
    }
  }

  /// Drops the offers that arrived before `time`.
  mutating func expire(before time: Instant) {
    if !offers.isEmpty { offers = offers.filter { $0.arrivedAt >= time } }
  }
}
