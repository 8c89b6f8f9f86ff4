/// Pushes statuses and new members along trees, and forwards the pushes of other members.
///
/// Changes of keys have their own queue, ``StatePush``, so that they never delay a status.
package struct StatusPush: Sendable {
  private(set) var pending = PendingPush()
  private var nextPushAt = Instant.zero
  /// The earliest time at which other members' statuses may be pushed again.
  private var nextStatusPushAt = Instant.zero
  /// The number of pushes started in this round.
  private(set) var count = 0
  /// The packet budget for pushes that carry only status changes.
  private var membershipBudget: TokenBucket

  init(_ node: LocalNode) {
    let limit = node.configuration.membershipPushLimit
    membershipBudget = TokenBucket(
      capacity: limit,
      refillInterval: 4 * node.interval / limit,
      now: node.clock
    )
  }

  mutating func beginRound() { count = 0 }

  /// Returns whether there are more membership updates than pushes should carry.
  ///
  /// In that case, pushes use a single tree, and no early heartbeats are sent.
  func isFlooded(_ outlook: NetworkHealth, _ node: LocalNode) -> Bool {
    outlook.massFailureStart != nil
      || membershipBudget.available(now: node.clock)
        < min(2 * node.configuration.pushFanout, membershipBudget.capacity)
  }
}

// MARK: Queuing updates

extension StatusPush {
  /// Pushes a member's status.
  ///
  /// Updates about other members are batched for longer than this node's own, because after a mass
  /// failure many nodes push the same updates.
  mutating func add(
    status key: MemberKey,
    _ outlook: NetworkHealth,
    _ node: inout LocalNode
  ) -> PushOutcome {
    guard key != node.key else {
      pending.add(ownStatus: key)
      return schedule(outlook, &node)
    }
    pending.add(status: key)
    return schedule(notBefore: nextStatusPushAt, outlook, &node)
  }

  /// Pushes a member's status with this node's ``ExitMark``.
  mutating func add(
    exit key: MemberKey,
    isChecked: Bool,
    _ outlook: NetworkHealth,
    _ node: inout LocalNode
  )
    -> PushOutcome
  {
    pending.exits.removeAll { $0.key == key }
    pending.exits.append((key, isChecked))
    pending.add(status: key)
    // After a pause, the member would be down here, and others would challenge that instead.
    nextPushAt = node.clock
    return schedule(outlook, &node)
  }

  /// Pushes a new member that joined through this node.
  mutating func add(
    newMember key: MemberKey,
    _ outlook: NetworkHealth,
    _ node: inout LocalNode
  ) -> PushOutcome {
    pending.add(newMember: key)
    return schedule(outlook, &node)
  }

  /// Discards the queued statuses of other members.
  mutating func removeStatuses(except own: MemberKey) { pending.removeStatuses(except: own) }

  /// Sends the first update immediately, and batches the updates that follow within `pushPause`.
  private mutating func schedule(
    notBefore earliest: Instant = .zero,
    _ outlook: NetworkHealth,
    _ node: inout LocalNode
  ) -> PushOutcome {
    guard !node.isSuperseded else { return .deferred }
    guard node.configuration.push == .tree, node.members.liveCount > 1 else {
      pending = PendingPush()
      return .leftToHeartbeats
    }
    let allowedAt = max(nextPushAt, earliest)
    guard node.clock < allowedAt else { return flush(outlook, &node) }
    pending.dueAt = min(pending.dueAt, allowedAt)
    return .deferred
  }
}

// MARK: Sending

extension StatusPush {
  mutating func flush(_ outlook: NetworkHealth, _ node: inout LocalNode) -> PushOutcome {
    guard !node.isSuperseded else { return .deferred }
    var updates = pending
    pending = PendingPush()
    guard !updates.isEmpty else { return .deferred }
    // Don't push this many new members, because peers fetch them by stream anyway. Pushes would
    // deliver only some of them, at a higher cost.
    if updates.newMembers.count > node.configuration.catchUpThreshold {
      (updates.newMembers, updates.isIncomplete) = ([], true)
    }
    nextPushAt = node.clock + node.configuration.pushPause
    if updates.statuses.contains(where: { $0 != node.key }) {
      nextStatusPushAt = node.clock.advanced(by: node.interval.quarter)
    }
    let isComplete = send(updates, outlook, &node) && !updates.isIncomplete
    return isComplete ? .pushed : .leftToHeartbeats
  }

  /// Pushes the updates that fit in packets and in the budget, and returns whether all were pushed.
  private mutating func send(
    _ updates: PendingPush,
    _ outlook: NetworkHealth,
    _ node: inout LocalNode
  ) -> Bool {
    var sections = PushSections(limit: node.configuration.maximumPacketSize, own: node.key)
    var isComplete = true
    for key in updates.members {
      guard let slot = node.members.slot(of: key) else { continue }
      let isNewMember = updates.newMembers.contains(key)
      var section = PendingSection(
        key: key,
        replica: node.members.state(slot).progress,
        needsIdentity: isNewMember,
        needsStatus: isNewMember || updates.statuses.contains(key)
      )
      if isNewMember { section.replica = .none }
      var outcome = sections.add(section, node.members[slot], now: node.clock)
      if outcome == .bufferFull {
        guard startPush(sections, outlook, &node) else { return false }
        sections.removeAll()
        outcome = sections.add(section, node.members[slot], now: node.clock)
      }
      if outcome != .complete, section.needsStatus {
        // The entries don't fit, so push the member's identity and status without them.
        section.replica = node.members.state(slot).progress
        _ = sections.add(section, node.members[slot], now: node.clock)
      }
      if let exit = updates.exits.first(where: { $0.key == key }) {
        sections.addExitMark(for: node.members[slot], isChecked: exit.isChecked)
      }
      isComplete = isComplete && outcome == .complete
    }
    return (sections.isEmpty || startPush(sections, outlook, &node)) && isComplete
  }

  /// Sends one packet of sections along one or more trees; returns false if the budget is used up.
  private mutating func startPush(
    _ sections: PushSections,
    _ outlook: NetworkHealth,
    _ node: inout LocalNode
  ) -> Bool {
    let configuration = node.configuration
    guard count < configuration.pushLimit else { return false }
    // Any two of the three observers' marks are enough, so the third takes the place of a tree.
    let omittedTreeCount = sections.isOneCheckedMark && configuration.observerCount > 2 ? 1 : 0
    let treeCount =
      isFlooded(outlook, node) ? 1 : max(1, outlook.treeCount(node) - omittedTreeCount)
    if sections.isRateLimited {
      // This node's refutation and its marks ignore the budget, because no other node has them.
      let cost = min(treeCount * configuration.pushFanout, membershipBudget.capacity)
      let isAllowed = membershipBudget.consume(cost, now: node.clock)
      guard isAllowed || sections.includesSelf || sections.hasMark else { return false }
    }
    count += 1
    let trees = Trees(network: outlook, detached: DetachedMembers())
    // The members that would forward a mark may have ended too.
    let isSent = sections.hasMark && trees.sendToEach(sections.bytes, &node)
    if !isSent || outlook.isLossy { trees.start(sections.bytes, count: treeCount, &node) }
    return true
  }

  /// Forwards a push to the members on this node's arc, even if this node already has the updates.
  mutating func forward(
    _ header: PushHeader,
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    _ trees: Trees,
    _ node: inout LocalNode
  ) {
    // A push larger than this node's packet size limit is left to heartbeats.
    guard Trees.forwards(header, node), start.end <= node.configuration.maximumPacketSize else {
      return
    }
    let isRateLimited = PushHeader.isRateLimited(bytes, start)
    // There may be no second tree to make up for a member that this very push reports as failed.
    let failed = isRateLimited || node.prefersContacts ? Self.failedMembers(bytes, start, node) : []
    var branches = trees.branches(after: header, avoiding: failed, &node)
    branches.removeAll { _ in node.injectedFaults.fires(at: .prunedPush) }
    guard !branches.isEmpty else { return }
    let sections = copy(bytes, start.offset..<start.end)
    for branch in branches {
      guard !isRateLimited || membershipBudget.consume(1, now: node.clock) else { return }
      Trees.send(sections, to: branch, hops: header.hops + 1, &node)
    }
  }

  /// Returns the slots of the members that a push reports as suspected, down or left.
  private static func failedMembers(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    _ node: borrowing LocalNode
  ) -> [Int] {
    var (reader, slots): (WireReader, [Int]) = (start, [])
    while !reader.isAtEnd, let section = try? Section.readValidated(bytes, &reader) {
      guard let status = section.claim?.status,
        status.state != .alive || !status.suspectedBy.isEmpty,
        let slot = node.members.slot(of: section.key)
      else { continue }
      slots.append(slot)
    }
    return slots
  }
}
