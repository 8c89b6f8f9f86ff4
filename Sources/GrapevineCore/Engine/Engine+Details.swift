// Gives status pages what metrics lack: detailed events, round trips and the start of values.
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
    let state = node.members.state(slot).visible
    let absence = absence(slot, now: node.clock)
    // Only a scan can count the keys whose time to live has ended.
    let isLarge = state.entryCount > max(limit, 100) && absence == .zero
    var (count, entries) = (0, [EntryPreview]())
    state.forEach { entry in
      guard !entry.isDeleted, !entry.isReserved, !entry.hasEnded(after: absence) else {
        return true
      }
      count += 1
      guard count <= limit else { return !isLarge }
      let value = entry.bytes[entry.header.value]
      entries.append(EntryPreview(entry.key, value, entry.version, limit: sizeLimit))
      return true
    }
    guard isLarge, count > limit else { return (count, entries) }
    let reserved =
      [
        ReservedKeys.leaving, ReservedKeys.participant, ReservedKeys.sealing, ReservedKeys.zone,
        ReservedKeys.visitor, ReservedKeys.roster,
      ]
      + rings.flatMap { [$0.key, $0.changesKey] }
    return (state.liveCount - reserved.count(where: state.has), entries)
  }
}
