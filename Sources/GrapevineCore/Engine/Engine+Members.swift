// Applies received sections to the member table, and decides whether to admit a new member or
// instance.
extension Engine {
  /// How a section reached this node.
  enum SectionOrigin: Sendable {
    /// Without delay: in a push, or directly from the member.
    case push
    /// Through anti-entropy: from any member, and possibly outdated.
    case exchange
    /// After a challenge: the member confirmed that it is down, or did not answer.
    case challenge
  }

  /// Applies a section from `sender`; the section's format must already be validated.
  mutating func apply(
    _ section: Section,
    _ bytes: Span<UInt8>,
    via origin: SectionOrigin,
    from sender: MemberKey?
  ) -> ApplyResult {
    guard let (slot, isNew) = findOrAdmitMember(section, bytes, from: sender) else {
      return ApplyResult(
        isBehind: node.refersToUnknownMember(section),
        hasTombstone: node.contradictsTombstone(section)
      )
    }
    var result = ApplyResult(hasProgress: isNew)
    if !isNew, let claim = section.claim {
      result.hasProgress = merge(claim, slot, via: origin)
    }
    if let state = section.state, !state.isSnapshot,
      let (isNew, isBehind) = node.apply(state, bytes, to: slot)
    {
      result.hasProgress = result.hasProgress || isNew
      result.isBehind = isBehind
    }
    return result
  }

  /// Returns the slot of the section's member, adding the member if it is new.
  ///
  /// Returns nil if the section is about this node or is rejected.
  private mutating func findOrAdmitMember(
    _ section: Section,
    _ bytes: Span<UInt8>,
    from sender: MemberKey?
  ) -> (slot: Int, isNew: Bool)? {
    guard section.key != node.key else {
      handleUpdateAboutSelf(section)
      return nil
    }
    var id: MemberID?
    if let identity = section.identity {
      guard let name = try? UTF8Span(validating: bytes.extracting(identity.name)) else {
        return nil
      }
      let claimed = MemberID(name: String(copying: name), generation: identity.generation)
      guard MemberKey(claimed) == section.key else {
        node.metrics.drops[.malformed] += 1
        return nil
      }
      id = claimed
    }
    if let slot = node.members.slot(of: section.key) {
      guard let id, id != node.members.id(inSlot: slot) else { return (slot, false) }
      node.metrics.drops[.keyCollision] += 1
      return nil
    }
    guard let id, let claim = section.claim else {
      node.metrics.drops[.gap] += 1
      return nil
    }
    return admit(id, section.key, claim, isFirstHand: sender == section.key).map { ($0, true) }
  }

  /// Adds a member and returns its slot, or nil if the member is rejected.
  ///
  /// If the new member wants a live member's name and sent the section itself, the name's holder is
  /// probed first. A section that arrives through a third member has already passed that check.
  private mutating func admit(
    _ id: MemberID,
    _ key: MemberKey,
    _ claim: Section.StatusClaim,
    isFirstHand: Bool
  ) -> Int? {
    if let tombstone = node.tombstones.find(key), !Mutation.ignoreMemberTombstones.isEnabled {
      guard !tombstone.isReplaced, claim.status.incarnation > tombstone.status.incarnation else {
        node.metrics.drops[.stale] += 1
        node.metrics.gravesHit += 1
        return nil
      }
    }
    var expiryMilliseconds: UInt64 { TimeAmount(node.configuration.memberExpiry).wholeMilliseconds }
    guard claim.status.state == .alive || claim.age < expiryMilliseconds else {
      node.metrics.drops[.stale] += 1
      return nil
    }
    // Without its tombstone, a dead member would pass from node to node as a suspect, for good.
    // A member that runs refutes the suspicion, and is admitted then.
    if !isFirstHand, claim.status.state == .alive, !claim.status.suspectedBy.isEmpty,
      FailureDetector.hasForgottenEarly(node)
    {
      node.metrics.drops[.stale] += 1
      return nil
    }
    var replaced: MemberRecord?
    if let holder = node.members.key(named: id.name), let slot = node.members.slot(of: holder) {
      let isLater = id.generation > node.members.id(inSlot: slot).generation
      guard isLater || Mutation.acceptOlderGeneration.isEnabled else {
        node.metrics.drops[.stale] += 1
        return nil
      }
      guard holder != node.key else {
        if claim.status.state == .alive {
          beginNameCheck(of: id, at: claim.endpoint, isKnownToPeers: !isFirstHand)
        } else if node.phase == .active, names.canRaiseGeneration {
          // A later instance with this name has ended, but some members still remember it.
          raiseGeneration(above: id.generation)
        }
        return nil
      }
      guard !isFirstHand || !node.members.isLive(slot) || names.isVacant(slot, &node) else {
        return nil
      }
      if node.members.isLive(slot) { recordCrash(inSlot: slot) }
      replaced = node.members.remove(holder)
    } else if !node.hasCapacity(for: id) {
      node.recordMemberRefused(id)
      return nil
    }
    node.tombstones.remove(key)
    node.add(id, key, claim, replacing: replaced)
    detector.handleRingChange(by: key, &node)
    if let replaced {
      detector.handleRingChange(by: replaced.key, &node)
      forgetMember(replaced.key)
    }
    let slot = node.members.count - 1
    handleStatusChange(slot, key, before: nil)
    return slot
  }

  /// Merges a status claim about a known member, and returns whether anything was new.
  ///
  /// A report that the member is down is challenged first, unless this node has evidence that
  /// supports the report.
  mutating func merge(_ claim: Section.StatusClaim, _ slot: Int, via origin: SectionOrigin) -> Bool
  {
    if origin != .challenge,
      let isNew = detector.challenge(claim, slot, isPushed: origin == .push, &node)
    {
      return isNew
    }
    guard let before = node.merge(claim, slot) else { return false }
    let key = node.members.key(inSlot: slot)
    handleStatusChange(slot, key, before: before)
    return true
  }

  /// Notifies the other parts of a member's new status; `before` is nil for a new member.
  private mutating func handleStatusChange(_ slot: Int, _ key: MemberKey, before: MemberStatus?) {
    detector.handleStatusChange(slot, before: before, &node)
    messaging.membersDidChange(at: node.clock)
    if node.members.isLive(slot), before?.state != .alive {
      if minority.lossCount > 0 {
        minority.recordArrival(inSlot: slot, node)
        reviewConnectivity()
      }
      if before != nil { queries.checkups.crashes.forget(key) }
      addToPendingRequests(key)
    } else if node.members.status(slot).state == .left {
      queries.checkups.crashes.forget(key)
      handleDeparture(of: key, hasEnded: true)
    } else if node.members.isDown(slot), before?.state == .alive {
      handleDeparture(of: key, hasEnded: false)
    }
  }

  /// Drops a removed member's state from all parts of the engine.
  mutating func forgetMember(_ key: MemberKey) {
    detector.forget(key, &node)
    inquiries.forget(key)
    queries.checkups.releases[key] = nil
    locks.forget(key, &node)
    names.forget(key)
    messaging.forget(key)
  }
}
