import GrapevineCore
import GrapevineHandOver

// Checks the arguments of `withLocks`, `lead` and `serve`.
extension RingRules {
  /// Throws unless a node with `settings` can join a ring under these rules.
  func check(
    drain: Duration?,
    store: (any LockStore)?,
    _ settings: GossipConfiguration
  ) throws(NodeError) {
    if let drain { try Node.check(drain: drain) }
    let capacity: Int = RingAnnouncement.capacity(in: settings.valueSizeLimit)
    // An election finds a leader even if its candidates can't list the key.
    let isElection: Bool = evenKeyCount == 1 && Node.election(ofRing: prefix) != nil
    if hasPlacement, !isElection, max(1, evenKeyCount) > capacity {
      throw NodeError(
        .invalidChange,
        value: "\(evenKeyCount) keys",
        reason: "a member can list \(capacity) keys: at most \(LockRing.listedKeyLimit), and one "
          + "for every 16 bytes of gossip.valueSizeLimit (\(settings.valueSizeLimit))"
      )
    }
    guard let size = majorityOf else { return }
    let reason: String
    let limit: Int = RingTerms.sizeLimit(settings)
    if store != nil {
      reason = "pass either majorityOf or store, since a store grants locks by its own rules"
    } else if !(1...RingTerms.sizeLimit).contains(size) {
      reason = "pass the most members that ever run at once, from 1 to \(RingTerms.sizeLimit)"
    } else if size > limit {
      reason = "a packet can list only \(limit) members: raise gossip.maximumPacketSize"
    } else if capacity == 0 {
      reason = "the node has no room to announce it: raise gossip.valueSizeLimit"
    } else {
      return
    }
    throw NodeError(.invalidChange, value: "majorityOf: \(size)", reason: reason)
  }
}
