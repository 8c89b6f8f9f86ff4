// The entry points for lock rings: joining, announcing and reading them.
extension Engine {
  /// Joins a scope, and publishes this node's first announcement.
  ///
  /// - Throws: A ``StateError``:
  ///   - `reservedKey` if this node has already joined the scope.
  ///   - `tooManyEntries` if this node has reached the scope limit.
  ///   - The error that ``update(_:now:)`` would throw, if the announcement can't be stored.
  package mutating func joinRing(
    _ scope: LockScope,
    _ terms: RingTerms = RingTerms(),
    announcing value: [UInt8],
    now: Instant
  ) throws(StateError) {
    guard node.members.state(node.slot).find(scope.key)?.isDeleted != false else {
      throw .reservedKey(key: scope.key)
    }
    let count = node.reservedEntries.count {
      !$0.isDeleted && $0.key.hasPrefix(ReservedKeys.lockScope)
    }
    guard count < ReservedKeys.ringLimit else {
      throw .tooManyEntries(limit: ReservedKeys.ringLimit)
    }
    _ = try setReserved(scope.key, value, now: now)
    locks.enter(scope, terms, &node)
    if locks.wantsLease { joins.joining.beginWaiting(node) }
  }

  /// Updates this node's announcement in a scope.
  ///
  /// Does nothing if the node has left, or has no capacity for a changes entry.
  package mutating func announce(_ value: RingValue, in scope: LockScope, now: Instant) {
    switch value {
    case .announcement(let bytes):
      tick(now)
      let previousVersion = ownVersion
      guard (try? state.set(reserved: scope.key, bytes, &node)) != nil else { return }
      // Delete the changes entry explicitly. An unchanged announcement keeps its version, so it
      // wouldn't supersede that entry.
      state.delete(scope.changesKey, &node)
      pushOwnState(since: previousVersion, isUrgent: true)
    case .changes(let bytes):
      if canStore(scope.changesKey) { _ = try? setReserved(scope.changesKey, bytes, now: now) }
    }
  }

  /// Leaves a scope; does nothing if the node isn't a member of it or has left the cluster.
  package mutating func leaveRing(_ scope: LockScope, now: Instant) {
    tick(now)
    guard node.phase == .active else { return }
    locks.exit(scope.id, &node)
    let previousVersion = node.members.state(node.slot).version
    state.delete(scope.key, &node)
    state.delete(scope.changesKey, &node)
    pushOwnState(since: previousVersion, isUrgent: true)
  }

  /// Returns the members of a scope and their entries.
  ///
  /// - Complexity: O(number of members).
  package func snapshot(of scope: LockScope, now: Instant) -> RingSnapshot {
    var members: [RingSnapshot.Entries] = []
    for slot in 0..<node.members.count where node.members.isLive(slot) {
      let (record, previews) = (node.members[slot], replication.previews)
      guard let entry = previews.find(scope.key, of: record), !entry.isDeleted else { continue }
      let changes = previews.find(scope.changesKey, of: record)
      members.append(
        RingSnapshot.Entries(
          member: makeMember(slot, now: now, withEntries: false, previews: previews),
          announcement: entry,
          changes: changes.flatMap { !$0.isDeleted && $0.version > entry.version ? $0 : nil }
        )
      )
    }
    return RingSnapshot(
      members: members.sorted { $0.member.id < $1.member.id },
      acceptsChanges: canStore(scope.changesKey),
      clusterSize: node.members.liveCount,
      locksAllowedAt: locks.readyAt(in: scope.id, now: now),
      isLeaseAtRisk: locks.rings.first { $0.id == scope.id }?.reportedStatus?.isAtRisk == true
    )
  }

  /// Returns a ring in which this node is too new to vote, or has had no lease yet.
  package func firstStartingRing(now: Instant) -> MajorityStatus? {
    let ring = locks.rings.first { ring in
      // The other members of a majority ring may start only once this one is ready.
      let needsLease = ring.usesRoster || ring.majority != nil && joins.joining.search.isActive
      return needsLease && !ring.hasStarted || now < ring.majority?.votesFrom ?? .zero
    }
    return ring.flatMap { locks.status(of: $0, now: now) }
  }

  /// Declines the lost locks that the user still lists as held, since its threads must be blocked.
  mutating func auditAnnouncements() {
    for index in locks.rings.indices where locks.rings[index].auditAt <= node.clock {
      locks.rings[index].auditAt = .never
      let (scope, state) = (locks.rings[index].scope, node.members.state(node.slot))
      guard var announcement = state.find(scope.key).flatMap({ RingAnnouncement($0.value) }),
        !Mutation.lockKeepsStaleList.isEnabled
      else { continue }
      let changes = RingAnnouncement.changes(in: state.find(scope.changesKey)?.value ?? [])
      let listed = (changes + announcement.locks).sortedByID()
      announcement.locks = listed.map {
        $0.state == .held && locks.epoch(of: $0.id) == nil ? ListedLock($0.id, .declined) : $0
      }
      guard announcement.locks != listed else { continue }
      let value = announcement.encoded(sizeLimit: node.configuration.valueSizeLimit)
      announce(.announcement(value), in: scope, now: node.clock)
    }
  }

  /// Returns whether a reserved entry exists already or fits within the entry limit.
  ///
  /// Replicas allow only ``ReservedKeys/count`` entries beyond the limit, and that allowance
  /// covers neither a ring's changes nor the roster.
  func canStore(_ key: String) -> Bool {
    let state = node.members.state(node.slot)
    return state.liveCount < node.configuration.entryLimit || state.has(key)
  }
}
