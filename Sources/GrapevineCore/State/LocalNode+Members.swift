// What others say of who there is, and how each member does.
extension LocalNode {
  /// Merges what is claimed of a known member; returns its status before, or nil if nothing was
  /// new.
  mutating func merge(_ claim: Section.Claim, _ slot: Int) -> MemberStatus? {
    let before = members.status(slot)
    guard claim.status != before || before.verdict != .alive else { return nil }
    let formerEndpoint = members.endpoint(inSlot: slot)
    let verdictSince = PastInstant(milliseconds: claim.age, before: clock)
    let isNew = members.update(slot) { record in
      if claim.status.incarnation > record.status.incarnation {
        record.endpoint = claim.endpoint
      }
      let isNew = record.status.merge(claim.status)
      let after = record.status
      if after.incarnation != before.incarnation || after.verdict != before.verdict {
        record.verdictSince = verdictSince
      } else if claim.status.incarnation == before.incarnation,
        claim.status.verdict == before.verdict
      {
        // The greater age is the verdict's.
        record.verdictSince = min(record.verdictSince, verdictSince)
      }
      return isNew
    }
    guard isNew else { return nil }
    if members.endpoint(inSlot: slot) != formerEndpoint {
      tell(.peerChanged(members.id(inSlot: slot)))
    }
    reportVerdict(
      of: members.id(inSlot: slot),
      from: before.verdict,
      to: members.status(slot).verdict
    )
    return before
  }

  mutating func reportVerdict(of id: MemberID, from old: Verdict, to new: Verdict) {
    guard old != new else { return }
    switch new {
    case .alive:
      metrics.flaps += 1
      if let slot = members.slot(of: MemberKey(id)) {
        members.update(slot) { $0.flapCount = min($0.flapCount, .max - 1) + 1 }
      }
      tell(.member(.up(id)))
    case .down: emitDown(id, by: .report)
    case .left: tell(.member(.left(id)))
    }
  }

  /// Adds a member, and says so.
  mutating func add(
    _ id: MemberID,
    _ key: MemberKey,
    _ claim: Section.Claim,
    replacing replaced: MemberRecord?
  ) {
    members.insert(
      MemberRecord(
        id: id,
        key: key,
        endpoint: claim.endpoint,
        status: claim.status,
        verdictSince: PastInstant(milliseconds: claim.age, before: clock),
        state: members.emptyState
      )
    )
    if let replaced {
      tombstones.add(replaced, isReplaced: true, now: clock)
      tell(.member(.replaced(replaced.id, by: id)))
    } else {
      tell(.member(.joined(id)))
    }
    reportVerdict(of: id, from: .alive, to: claim.status.verdict)
  }

  /// Notes that a member was refused for `memberLimit`.
  mutating func noteMemberRefused(_ id: MemberID) {
    metrics.stateRefused += 1
    metrics.drops[.limit] += 1
    if !members.hasToldLimit { tell(.stateRefused(id, limit: "memberLimit")) }
    members.hasToldLimit = true
  }

  /// Forgets the members that have been down or gone for long enough; returns them.
  mutating func expireMembers() -> [MemberKey] {
    tombstones.expire(now: clock)
    guard members.liveCount < members.count, !PlantedFault.neverExpire.isPlanted else { return [] }
    let lifetime = configuration.memberExpiry.wholeNanoseconds
    var expired: [MemberKey] = []
    for slot in members.departed {
      let record = members[slot]
      guard record.key != key, clock.since(record.verdictSince) >= lifetime else { continue }
      expired.append(record.key)
    }
    for key in expired {
      guard let record = members.remove(key) else { continue }
      members.hasToldLimit = false
      tombstones.add(record, isReplaced: false, now: clock)
      tell(.member(.expired(record.id)))
    }
    return expired
  }

  /// Says whether a section builds on a member that is to be asked for first.
  func isUnknown(_ section: Section) -> Bool {
    guard section.identity == nil, section.key != key, !members.contains(section.key)
    else {
      return false
    }
    guard let tombstone = tombstones.find(section.key) else { return true }
    // A later incarnation joins anew, with all that belongs to it.
    let incarnation = section.claim?.status.incarnation ?? 0
    return !tombstone.isReplaced && incarnation > tombstone.status.incarnation
  }

  /// Says whether a section claims that a member lives, and a tombstone here contradicts that.
  func hasTombstone(_ section: Section) -> Bool {
    guard let tombstone = tombstones.find(section.key), let claim = section.claim?.status,
      claim.verdict == .alive, !members.contains(section.key), section.key != key
    else { return false }
    // Of a later instance that is known here the sender hears anyhow.
    return tombstone.isReplaced
      ? members.key(named: tombstone.id.name) == nil
      : claim.incarnation <= tombstone.status.incarnation
  }
}
