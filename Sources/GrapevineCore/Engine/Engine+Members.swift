// What a section of a delta or of a stream changes about members.
extension Engine {
  /// The way that a section has come.
  enum Path: Sendable {
    /// At once: by push, or from the member itself.
    case push
    /// Some time after, from anyone.
    case exchange
    /// In whatever way, and it was put to the member since, which did not answer, or conceded it.
    case challenge
  }

  struct Applied: Sendable {
    /// Something was new.
    var hasProgress = false
    /// The sender has more of the member than is held here now.
    var isBehind = false
    /// The sender takes a member for live that has a tombstone here.
    var hasTombstone = false
  }

  /// Applies a section that `sender` has sent; its format has been checked.
  mutating func apply(
    _ section: Section,
    _ bytes: Span<UInt8>,
    by path: Path,
    from sender: MemberKey?
  ) -> Applied {
    guard let (slot, isNew) = takeMember(section, bytes, from: sender) else {
      return Applied(isBehind: node.isUnknown(section), hasTombstone: node.hasTombstone(section))
    }
    var applied = Applied(hasProgress: isNew)
    if !isNew, let claim = section.claim {
      applied.hasProgress = merge(claim, slot, by: path)
    }
    if let state = section.state, !state.isSnapshot,
      let (isNew, isBehind) = node.apply(state, bytes, to: slot)
    {
      applied.hasProgress = applied.hasProgress || isNew
      applied.isBehind = isBehind
    }
    return applied
  }

  /// The slot of the member that a section is about, after adding it if it is new.
  ///
  /// Nil for a section about this node itself, or one that is refused.
  private mutating func takeMember(
    _ section: Section,
    _ bytes: Span<UInt8>,
    from sender: MemberKey?
  ) -> (slot: Int, isNew: Bool)? {
    guard section.key != node.key else {
      takeUpdateOfSelf(section)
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
    return admit(id, section.key, claim, isOwnWord: sender == section.key).map { ($0, true) }
  }

  /// Adds a member; nil if it is refused.
  ///
  /// Where a newcomer itself says that it has the name of a live member, that one is asked first.
  /// What others say of it they have found out already.
  private mutating func admit(
    _ id: MemberID,
    _ key: MemberKey,
    _ claim: Section.Claim,
    isOwnWord: Bool
  ) -> Int? {
    if let tombstone = node.tombstones.find(key), !PlantedFault.forgetGraves.isPlanted {
      guard !tombstone.isReplaced, claim.status.incarnation > tombstone.status.incarnation else {
        node.metrics.drops[.stale] += 1
        node.metrics.gravesHit += 1
        return nil
      }
    }
    var lifetime: UInt64 { node.configuration.memberExpiry.wholeNanoseconds / 1_000_000 }
    guard claim.status.verdict == .alive || claim.age < lifetime else {
      node.metrics.drops[.stale] += 1
      return nil
    }
    var replaced: MemberRecord?
    if let holder = node.members.key(named: id.name), let slot = node.members.slot(of: holder) {
      let isLater = id.generation > node.members.id(inSlot: slot).generation
      guard isLater || PlantedFault.acceptOlderGeneration.isPlanted else {
        node.metrics.drops[.stale] += 1
        return nil
      }
      guard holder != node.key else {
        if claim.status.verdict == .alive {
          check(rival: id, at: claim.endpoint, isHeldByOthers: !isOwnWord)
        } else if node.phase == .active, names.mayRaise {
          // A later instance of this name has ended, and not all have forgotten it.
          raiseGeneration(above: id.generation)
        }
        return nil
      }
      guard !isOwnWord || !node.members.isLive(slot) || names.isVacant(slot, &node) else {
        return nil
      }
      replaced = node.members.remove(holder)
    } else if !node.hasRoom(for: id) {
      node.noteMemberRefused(id)
      return nil
    }
    node.tombstones.remove(key)
    node.add(id, key, claim, replacing: replaced)
    detector.noteRingChange(by: key, &node)
    if let replaced {
      detector.noteRingChange(by: replaced.key, &node)
      forgetMember(replaced.key)
    }
    let slot = node.members.count - 1
    handleStatus(slot, key, before: nil)
    return slot
  }

  /// Merges what is claimed of a known member; says whether anything was new.
  ///
  /// A report that a member is down, which nothing here confirms, is put to that member first.
  mutating func merge(_ claim: Section.Claim, _ slot: Int, by path: Path) -> Bool {
    if path != .challenge,
      let isNew = detector.challenge(claim, slot, isPushed: path == .push, &node)
    {
      return isNew
    }
    guard let before = node.merge(claim, slot) else { return false }
    let key = node.members.key(inSlot: slot)
    handleStatus(slot, key, before: before)
    return true
  }

  /// Goes on from a member's new status, `before` being nil for a newcomer.
  private mutating func handleStatus(_ slot: Int, _ key: MemberKey, before: MemberStatus?) {
    detector.note(slot, before: before, &node)
    messaging.noteMembersChanged(at: node.clock)
    if node.members.isLive(slot), before?.verdict != .alive {
      widen(to: key, isReturning: before != nil)
    } else if !node.members.isLive(slot) {
      locks.handleDeparture(&node)
    }
  }

  /// A member is none any more.
  mutating func forgetMember(_ key: MemberKey) {
    detector.forget(key, &node)
    inquiries.forget(key)
    locks.forget(key, &node)
    names.forget(key)
    messaging.forget(key)
  }
}
