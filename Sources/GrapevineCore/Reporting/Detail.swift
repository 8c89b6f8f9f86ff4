/// Something that people who watch a cluster want to see, and that is no ``Event`` for programs.
package enum Detail: Sendable, Hashable {
  case suspected(MemberID)
  case refuted(MemberID)
  /// It precedes each ``Event/down(_:)``, whether details were asked for or not.
  case down(MemberID, by: Detection)
  /// The node has set or deleted a key of its own.
  case changed(MemberID, Entry)
  /// Another member has a new announcement in this lock ring.
  case announced(LockScope)
}

extension LocalNode {
  /// Tells that a suspicion has begun or was refuted.
  @inline(never)
  mutating func tellSuspicion(of slot: Int, before: MemberStatus) {
    let wasSuspected = before.verdict == .alive && !before.suspectedBy.isEmpty
    guard members.isLive(slot), members.isSuspected(slot) != wasSuspected else { return }
    tell(
      .detail(
        wasSuspected ? .refuted(members.id(inSlot: slot)) : .suspected(members.id(inSlot: slot))
      )
    )
  }

  @inline(never)
  mutating func tellOwnChanges(since base: Version) {
    let own = members[slot]
    own.state.forEach(after: base) { entry in
      if !entry.isReserved { tell(.detail(.changed(own.id, entry.entry))) }
      return true
    }
  }
}

/// The start of a key's value, which costs the same however large that is.
package struct EntryPreview: Sendable {
  package let key: String
  package let value: [UInt8]
  /// The bytes of the whole value.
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
  /// Has ``Detail`` told from now on.
  package mutating func reportDetails() { node.outbox.reportsDetails = true }

  /// Pings some members, whose round trips then show in ``report(now:)``.
  package mutating func measureRoundTrips(now: Instant) {
    tick(now)
    queries.roundTrips.measure(&node)
  }

  /// How many keys a member has, and the first `limit` of them with `sizeLimit` bytes of value.
  ///
  /// A large state isn't counted key by key: its entries for `rings` are subtracted instead.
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
