// Applies membership changes to the member table: new members, status updates and expiry.
extension LocalNode {
  /// Merges a peer's claim into a known member's status.
  ///
  /// Returns the previous status, or nil if the status did not change.
  mutating func merge(_ claim: Section.StatusClaim, _ slot: Int) -> MemberStatus? {
    let before = members.status(slot)
    guard claim.status != before || before.state != .alive else { return nil }
    let oldEndpoint = members.endpoint(inSlot: slot)
    let departedAt = PastInstant(milliseconds: claim.age, before: clock)
    let isNew = members.update(slot) { record in
      if claim.status.incarnation > record.status.incarnation {
        record.endpoint = claim.endpoint
      }
      let isNew = record.status.merge(claim.status)
      let after = record.status
      if after.incarnation != before.incarnation || after.state != before.state {
        record.departedAt = departedAt
      } else if claim.status.incarnation == before.incarnation,
        claim.status.state == before.state
      {
        // The claim and the record describe the same departure, so keep the earlier time.
        record.departedAt = min(record.departedAt, departedAt)
      }
      return isNew
    }
    guard isNew else { return nil }
    if members.endpoint(inSlot: slot) != oldEndpoint {
      emit(.peerChanged(members.id(inSlot: slot)))
    }
    reportTransition(
      of: members.id(inSlot: slot),
      from: before.state,
      to: members.status(slot).state
    )
    return before
  }

  /// Emits the event for a member's transition between alive, down and left, and counts flaps.
  mutating func reportTransition(of id: MemberID, from old: MemberState, to new: MemberState) {
    guard old != new else { return }
    switch new {
    case .alive:
      metrics.flaps += 1
      if let slot = members.slot(of: MemberKey(id)) {
        members.update(slot) {
          $0.flapCount = min($0.flapCount, .max - 1) + 1
          $0.hasExited = false
        }
      }
      emit(.member(.up(id)))
    case .down: emitDown(id, by: .report)
    case .left: emit(.member(.left(id)))
    }
  }

  /// Adds a member and emits `joined`, or `replaced` if it replaces a previous instance.
  mutating func add(
    _ id: MemberID,
    _ key: MemberKey,
    _ claim: Section.StatusClaim,
    replacing replaced: MemberRecord?
  ) {
    let record = MemberRecord(
      id: id,
      key: key,
      endpoint: claim.endpoint,
      status: claim.status,
      departedAt: PastInstant(milliseconds: claim.age, before: clock),
      state: members.emptyState
    )
    members.insert(record)
    tombstones.lost.recordArrival(of: record, now: clock)
    if let replaced {
      tombstones.add(replaced, isReplaced: true, now: clock)
      emit(.member(.replaced(replaced.id, by: id)))
    } else {
      emit(.member(.joined(id)))
    }
    guard claim.status.state != .down else { return emitDown(id, by: .history) }
    reportTransition(of: id, from: .alive, to: claim.status.state)
  }

  /// Records that a member was refused because `memberLimit` is reached.
  mutating func recordMemberRefused(_ id: MemberID) {
    metrics.stateRefused += 1
    metrics.drops[.limit] += 1
    if !members.hasReportedLimit { emit(.stateRefused(id, limit: "memberLimit")) }
    members.hasReportedLimit = true
  }

  /// Removes the members that went down or left at least `memberExpiry` ago, and returns their
  /// keys.
  mutating func expireMembers() -> [MemberKey] {
    tombstones.expire(now: clock)
    guard members.liveCount < members.count, !Mutation.neverExpire.isEnabled else { return [] }
    let lifetime = TimeAmount(configuration.memberExpiry)
    var expired: [MemberKey] = []
    for slot in members.departed where members.absence(of: slot, now: clock) >= lifetime {
      if slot != self.slot { expired.append(members.key(inSlot: slot)) }
    }
    for key in expired {
      guard let record = members.remove(key) else { continue }
      members.hasReportedLimit = false
      tombstones.add(record, isReplaced: false, now: clock)
      tombstones.lost.recordExpiry(of: record, liveCount: members.liveCount, now: clock)
      emit(.member(.expired(record.id)))
    }
    return expired
  }

  /// Returns whether a section refers to an unknown member that this node must request first.
  func refersToUnknownMember(_ section: Section) -> Bool {
    guard section.identity == nil, section.key != key, !members.contains(section.key)
    else {
      return false
    }
    guard let tombstone = tombstones.find(section.key) else { return true }
    // An incarnation above the tombstone's means that the member is rejoining, so request its
    // state.
    let incarnation = section.claim?.status.incarnation ?? 0
    return !tombstone.isReplaced && incarnation > tombstone.status.incarnation
  }

  /// Returns whether a section claims that a member is alive, contradicting a local tombstone.
  func contradictsTombstone(_ section: Section) -> Bool {
    guard let tombstone = tombstones.find(section.key), let claim = section.claim?.status,
      claim.state == .alive, !members.contains(section.key), section.key != key
    else { return false }
    // Ignore the claim if this node knows a later instance: gossip will tell the sender about that
    // instance anyway.
    return tombstone.isReplaced
      ? members.key(named: tombstone.id.name) == nil
      : claim.incarnation <= tombstone.status.incarnation
  }
}
