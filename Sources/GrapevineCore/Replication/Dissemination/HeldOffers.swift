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

  /// Returns the sections of an offer, which is shared if it has a turn.
  static func sections(of key: MemberKey, at version: Version, turn: UInt32?, by own: MemberKey)
    -> [UInt8]
  {
    var bytes: [UInt8] = []
    let section = Section.begin(key, in: &bytes)
    Section.write(pointerTo: version, to: &bytes)
    Section.end(section, in: &bytes)
    return turn.map { Collector.marked(bytes, $0, by: own) } ?? bytes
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
      let turn = offer.isShared ? turn : nil
      let bytes = Self.sections(of: offer.key, at: version, turn: turn, by: node.key)
      let branches = trees.branches(after: offer.header, size: 0, isShared: offer.isShared, &node)
      if !branches.isEmpty { node.metrics.pushesOut += 1 }
      for branch in branches { Trees.send(bytes, to: branch, hops: offer.header.hops + 1, &node) }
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
