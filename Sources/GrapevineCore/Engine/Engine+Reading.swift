// The engine's read side: its output queues for the driver, and member and key lookups for the
// user.
extension Engine {
  package var configuration: GossipConfiguration { node.configuration }

  package var metrics: GossipMetrics { node.outbox.metrics }

  /// Whether to emit events for changes to individual keys.
  package var reportsEntries: Bool {
    get { node.outbox.reportsEntries }
    set { node.outbox.reportsEntries = newValue }
  }

  /// The faults that a simulation injects; empty in production.
  package var injectedFaults: InjectedFaults {
    get { node.injectedFaults }
    set { node.injectedFaults = newValue }
  }
}

// MARK: Outputs
extension Engine {
  /// Whether a datagram is waiting to be pulled.
  package var hasDatagrams: Bool { !node.outbox.packets.isEmpty }

  /// What a driver checks after each input; see ``nextDeadlineInPlace``.
  package var outputInPlace: (ownVersion: Version, hasDatagrams: Bool) {
    mutating get { (node.ownVersion, !node.outbox.packets.isEmpty) }
  }

  /// Whether the waiting datagrams may pass through the kernel in trains; other ones go singly.
  package var allowsTrains: Bool { mutating get { node.outbox.allowsTrains } }

  /// Appends the next datagram to `buffer` and returns its destination, or nil if none is left.
  package mutating func nextDatagram(into buffer: inout [UInt8]) -> Endpoint? {
    let start = buffer.count
    node.metrics.packetsDiscarded = node.outbox.packets.droppedCount
    guard let endpoint = node.outbox.packets.next(into: &buffer) else { return nil }
    if node.outbox.packets.isEmpty { node.outbox.allowsTrains = false }
    node.metrics.packetsOut += 1
    node.metrics.packetBytesOut += buffer.count - start
    return endpoint
  }

  package mutating func nextStreamAction() -> StreamAction? {
    node.streams.nextAction()
  }

  package mutating func nextEvent() -> EngineEvent? {
    node.outbox.events.next()
  }
}

// MARK: Members and keys
extension Engine {
  package var localID: MemberID { node.members.id(inSlot: node.slot) }
  package var localEndpoint: Endpoint { node.endpoint }

  /// The wrapping sum of all members' hashes; engines with equal fingerprints have the same state.
  package var fingerprint: UInt64 { node.members.fingerprint }
  /// A counter that increases whenever a member comes or goes, or changes address, state or zone.
  ///
  /// The getter is mutating for the same reason as ``nextDeadlineInPlace``.
  package var membershipChanges: UInt64 { mutating get { node.members.membershipChanges } }
  package var memberCount: Int { node.members.count }
  package var liveMemberCount: Int { node.members.liveCount }
  /// The number of live members, excluding this node.
  package var livePeerCount: Int { node.livePeerCount }

  /// The memory used by all members' keys, values and bookkeeping, in bytes.
  package var stateSize: Int { node.members.footprint }

  package func member(named name: String, withEntries: Bool = true, now: Instant) -> Member? {
    guard let key = node.members.key(named: name), let slot = node.members.slot(of: key) else {
      return nil
    }
    return makeMember(slot, now: now, withEntries: withEntries)
  }

  package func localMember(now: Instant) -> Member {
    makeMember(node.slot, now: now, withEntries: true)
  }

  package func localSummary(now: Instant) -> Member {
    makeMember(node.slot, now: now, withEntries: false)
  }

  /// Returns a member's entry for a key in O(1), or nil if it is missing or deleted.
  @inline(__always)
  package func entry(_ key: String, of name: String) -> Entry? {
    guard let member = node.members.key(named: name), let slot = node.members.slot(of: member),
      let entry = node.members.state(slot).visible.find(key), !entry.isDeleted, !entry.isReserved,
      entry.header.lifetime == 0 || !entry.hasEnded(after: absence(slot, now: node.clock))
    else { return nil }
    return entry.entry
  }

  /// The same for a caller that holds the engine `inout`; see ``nextDeadlineInPlace``.
  package mutating func entryInPlace(_ key: String, of name: String) -> Entry? {
    entry(key, of: name)
  }

  /// Returns the user keys that this node has set or deleted after `version`.
  ///
  /// Returns nil if the keys would not describe every change. That happens if, after `version`, the
  /// node has compacted its tombstones or started leaving.
  package func ownKeys(changedAfter version: Version) -> [String]? {
    let state = node.members.state(node.slot)
    guard state.compacted <= version, version <= state.version,
      state.find(ReservedKeys.leaving)?.version ?? 0 <= version
    else { return nil }
    var changed: [String] = []
    state.forEach(after: version) { entry in
      if !entry.isReserved { changed.append(entry.key) }
      return true
    }
    return changed
  }

  /// Returns the version of this node's replica of a member, or nil if the member is unknown.
  package func version(of name: String) -> Version? {
    guard let key = node.members.key(named: name), let slot = node.members.slot(of: key) else {
      return nil
    }
    return node.members.state(slot).visible.version
  }

  /// Returns the known observers that suspect a member, or suspected it when it was declared down.
  package func suspectingObservers(of name: String) -> [MemberID] {
    guard let key = node.members.key(named: name), let slot = node.members.slot(of: key) else {
      return []
    }
    return node.members.status(slot).suspectedBy.compactMap { observer in
      node.members.slot(of: observer).map { node.members.id(inSlot: $0) }
    }
  }

  /// The maximum length of a decimal weight that is parsed, in bytes.
  private static var weightSizeLimit: Int { 20 }

  private func weight(in entry: StoredEntry?) -> Int? {
    guard let entry, !entry.isDeleted else { return nil }
    // Check the length before parsing, because a peer can send a value of up to `valueSizeLimit`.
    let isShort = entry.header.value.count <= Self.weightSizeLimit
    let weight = isShort ? Int(entry.entry.text) : nil
    return weight.map { min(max($0, 1), Member.weightLimit) } ?? 100
  }

  private func sealing(of state: VersionedState) -> MemberSealing? {
    guard let entry = state.find(ReservedKeys.sealing), !entry.isDeleted,
      entry.header.value.count <= MemberSealing.readLimit
    else { return nil }
    return MemberSealing(text: entry.entry.text)
  }

  /// Returns the time since a member went down or left, or zero while it is live.
  func absence(_ slot: Int, now: Instant) -> TimeAmount {
    node.members.isLive(slot) ? .zero : max(now, node.clock).since(node.members[slot].departedAt)
  }

  func makeMember(_ slot: Int, now: Instant, withEntries: Bool, previews: Previews = Previews())
    -> Member
  {
    let record = node.members[slot]
    let visible = record.state.visible
    let absence = absence(slot, now: now)
    let remaining = node.configuration.memberExpiry - Duration(absence)
    return Member(
      id: record.id,
      address: record.endpoint,
      zone: record.state.zone,
      version: visible.version,
      hasLeft: record.status.state == .left,
      isLeaving: record.isLive
        && previews.find(ReservedKeys.leaving, of: record)?.isDeleted == false,
      isDown: record.status.state == .down,
      weight: weight(in: previews.find(ReservedKeys.participant, of: record)),
      sealing: sealing(of: record.state),
      expiry: record.isLive ? nil : max(.zero, remaining),
      isSelf: record.key == node.key,
      content: withEntries ? MemberEntries(visible, absence: absence) : MemberEntries([])
    )
  }
}

extension Engine {
  /// Returns a member's entries in O(1), or nil if the member is unknown.
  package func entrySnapshot(of member: MemberID) -> EntrySnapshot? {
    node.members.slot(of: MemberKey(member)).map {
      EntrySnapshot(member: member, state: node.members.state($0).visible)
    }
  }
}
