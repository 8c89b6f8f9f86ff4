import GrapevineCore

// The invariants that hold as long as no traffic has been forged.
extension Cluster {
  /// Checks that no engine received a malformed packet, and that replicas contain only their
  /// owner's writes.
  func checkHonesty() {
    let owners = subjects.indices.map { subjects[$0].engine.localMember(now: now) }
    for index in subjects.indices {
      let drops = subjects[index].engine.metrics.drops
      for reason in Self.faults where drops[reason] > 0 {
        demand(false, "\(owners[index].id) got what is \(reason)")
      }
      for replica in subjects[index].engine.members(now: now) where !replica.isSelf {
        guard let owner = owners.first(where: { $0.id == replica.id }) else { continue }
        check(replica, owner)
      }
    }
  }

  private static let faults: [GossipMetrics.DropReason] = [
    .tooShort, .wrongMagic, .wrongVersion, .sealed, .wrongLabel, .unknownKind, .malformed, .notUTF8,
    .keyCollision,
  ]

  private func check(_ replica: Member, _ owner: Member) {
    demand(
      replica.version <= owner.version,
      "\(replica.id) is held at \(replica.version) and is at \(owner.version)"
    )
    demand(replica.address == owner.address, "\(replica.id) is not at \(replica.address)")
    for entry in replica.allEntries {
      guard let own = owner.allEntries.first(where: { $0.key.hasSameBytes(as: entry.key) }) else {
        // The owner deleted the key and has compacted its tombstone.
        continue
      }
      demand(own.version >= entry.version, "\(replica.id) has not written \(entry)")
      demand(own.version > entry.version || own == entry, "\(own) is held as \(entry)")
    }
  }
}
