/// A diagnostic event for operators, whereas an ``Event`` is meant for programs.
package enum Detail: Sendable, Hashable {
  case suspected(MemberID)
  case refuted(MemberID)
  /// Precedes every ``Event/down(_:)``, even if details are not enabled.
  case down(MemberID, by: Detection)
  /// This node set or deleted one of its own keys.
  case changed(MemberID, Entry)
  /// Another member has a new announcement in this lock ring.
  case announced(LockScope)

  // The remaining cases are emitted even if details are not enabled.
  /// This node's seeds have shown no cluster, so it has started one.
  case founded
  /// A node with `stopsInMinority` has lost most members, or has enough of them again.
  case minority(answers: Int, members: Int)
  case regainedContact
  /// The roster has only two voters.
  case pair(firstVoter: String)
  /// This node has reached or lost the majority of a ring.
  case majority(MajorityStatus)
  case majorityMistake(MajorityStatus.Mistake, MajorityStatus)
  /// A majority ring has come to depend on one zone.
  case crowdedZone(MajorityStatus.CrowdedZone, MajorityStatus)
  case leaseRenewed
  case behind(ReplicaStall)
  /// Only the short packets of a member's answers arrive.
  case losesLargePackets(from: MemberID)
}

extension LocalNode {
  /// Emits a detail if a member has just become suspected or has refuted a suspicion.
  @inline(never)
  mutating func emitSuspicionChange(of slot: Int, before: MemberStatus) {
    let wasSuspected = before.state == .alive && !before.suspectedBy.isEmpty
    guard members.isLive(slot), members.isSuspected(slot) != wasSuspected else { return }
    emit(
      .detail(
        wasSuspected ? .refuted(members.id(inSlot: slot)) : .suspected(members.id(inSlot: slot))
      )
    )
  }

  mutating func emitAnnouncements(_ keys: [String]) {
    for key in keys { if let scope = LockScope(key: key) { emit(.detail(.announced(scope))) } }
  }

  @inline(never)
  mutating func emitOwnChanges(since base: Version) {
    let own = members[slot]
    own.state.forEach(after: base) { entry in
      if !entry.isReserved { emit(.detail(.changed(own.id, entry.entry))) }
      return true
    }
  }
}

/// A key and the first bytes of its value, so that previewing a large value stays cheap.
package struct EntryPreview: Sendable {
  package let key: String
  package private(set) var value: [UInt8]
  /// The size of the whole value, in bytes.
  package let size: Int
  package let version: Version

  package init(_ key: String, _ value: ArraySlice<UInt8>, _ version: Version, limit: Int) {
    self.key = key
    self.value = Array(value.prefix(limit))
    size = value.count
    self.version = version
  }

  package mutating func cut(to limit: Int) {
    if value.count > limit { value = Array(value.prefix(limit)) }
  }
}
