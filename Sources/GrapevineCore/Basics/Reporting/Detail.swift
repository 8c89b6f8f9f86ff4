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
  case minority(MinorityWait.Change)
  /// This node has reached or lost the majority of a ring.
  case majority(MajorityStatus)
  case majorityMistake(MajorityStatus.Mistake, MajorityStatus)
  case leaseRenewed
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
  package let value: [UInt8]
  /// The size of the whole value, in bytes.
  package let size: Int
  package let version: Version

  package init(_ key: String, _ value: ArraySlice<UInt8>, _ version: Version, limit: Int) {
    self.key = key
    self.value = Array(value.prefix(limit))
    size = value.count
    self.version = version
  }
}

extension Engine {
  /// Enables ``Detail`` events.
  package mutating func enableDetails() { node.outbox.reportsDetails = true }

  /// Pings some members, so that their round-trip times appear in ``report(now:)``.
  package mutating func measureRoundTrips(now: Instant) {
    tick(now)
    queries.roundTrips.measure(&node)
  }

  /// Returns a member's key count and its first `limit` entries, with values cut to `sizeLimit`
  /// bytes.
  ///
  /// For a large state, the count is computed without iterating: it is the number of live entries
  /// minus the reserved keys, including the keys of `rings`.
  package func preview(
    of member: MemberID,
    limit: Int,
    sizeLimit: Int,
    rings: [LockScope]
  ) -> (count: Int, entries: [EntryPreview]) {
    guard let slot = node.members.slot(of: MemberKey(member)) else { return (0, []) }
    let state = node.members.state(slot)
    let isLarge = state.entryCount > max(limit, 100)
    var (count, entries) = (0, [EntryPreview]())
    state.forEach { entry in
      guard !entry.isDeleted, !entry.isReserved else { return true }
      count += 1
      guard count <= limit else { return !isLarge }
      let value = entry.bytes[entry.header.value]
      entries.append(EntryPreview(entry.key, value, entry.version, limit: sizeLimit))
      return true
    }
    guard isLarge, count > limit else { return (count, entries) }
    let reserved =
      [ReservedKeys.leaving, ReservedKeys.participant, ReservedKeys.sealing]
      + rings.flatMap { [$0.key, $0.changesKey] }
    return (state.liveCount - reserved.count(where: state.has), entries)
  }
}
