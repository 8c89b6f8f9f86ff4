// The receiving side of a stream exchange: handles the peer's digest.
extension StreamSync {
  /// Handles a piece of the peer's digest, which must begin where the last one ended.
  ///
  /// Returns the version of this node's state that the peer has, if the piece shows it.
  mutating func handleDigest(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    _ node: inout LocalNode
  ) throws(MalformedDatagram) -> Version? {
    let rangeCount = try DigestRange.validate(bytes, start)
    var reader = start
    let range = try DigestRange.read(bytes, &reader)
    guard rangeCount == 1, case .entries(let count) = range.body, range.lower == expectedDigestKey
    else {
      throw .malformed
    }
    // Don't announce a peer that knows many members, because those members already know the peer.
    if count > node.configuration.catchUpThreshold { shouldAnnouncePeer = false }
    var diff = DigestDiff()
    AntiEntropy.compare(bytes, start, &diff, &node)
    isJoin = isJoin || diff.missing.contains(where: \.needsIdentity)
    pending += download?.isOneWay == true ? diff.missing.filter(\.needsStatus) : diff.missing
    // Verify one incomplete replica per piece of the digest. This is the place to do it, because a
    // stalled replica always leads to a stream exchange.
    if !diff.incomplete.isEmpty {
      node.verifyHighestVersion(diff.incomplete[node.random.index(diff.incomplete.count)])
    }
    if !diff.tombstones.isEmpty { sendTombstones(diff.tombstones, &node) }
    expectedDigestKey = range.upper < .highest ? MemberKey(rawValue: range.upper.rawValue + 1) : nil
    return diff.confirmedVersion
  }
}
