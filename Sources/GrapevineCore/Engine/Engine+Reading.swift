// What the driver and its user set and count.
extension Engine {
  package var configuration: GossipConfiguration { node.configuration }

  package var metrics: GossipMetrics { node.outbox.metrics }

  /// Says whether changes of single keys are worth telling.
  package var reportsEntries: Bool {
    get { node.outbox.reportsEntries }
    set { node.outbox.reportsEntries = newValue }
  }

  /// What a simulation makes this engine do besides; nothing elsewhere.
  package var quirks: Quirks {
    get { node.quirks }
    set { node.quirks = newValue }
  }
}

// What the driver pulls after each input.
extension Engine {
  /// Says whether there is a datagram to pull.
  package var hasDatagrams: Bool { !node.outbox.packets.isEmpty }

  /// Appends the next datagram's bytes to `buffer` and returns where to send them; nil when none
  /// is left.
  package mutating func nextDatagram(into buffer: inout [UInt8]) -> Endpoint? {
    let start = buffer.count
    node.metrics.packetsDiscarded = node.outbox.packets.droppedCount
    guard let endpoint = node.outbox.packets.next(into: &buffer) else { return nil }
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

// What the driver's user reads.
extension Engine {
  package var localID: MemberID { node.members.id(inSlot: node.slot) }
  package var localEndpoint: Endpoint { node.endpoint }

  /// The wrapping sum over all members; two engines with the same sum hold the same.
  package var fingerprint: UInt64 { node.members.fingerprint }
  package var memberCount: Int { node.members.count }
  package var liveMemberCount: Int { node.members.liveCount }
  /// Members held alive, this node not counted.
  package var livePeerCount: Int { node.livePeerCount }

  /// Bytes of keys, values and bookkeeping held for all members.
  package var stateSize: Int { node.members.footprint }

  /// All known members with their entries, sorted by name.
  ///
  /// - Complexity: O(n log(n)) in the number of members.
  package func members(now: Instant) -> [Member] {
    sortedMembers(now: now, withEntries: true)
  }

  /// All known members without entries, sorted by name.
  package func memberSummaries(now: Instant) -> [Member] {
    sortedMembers(now: now, withEntries: false)
  }

  package func member(named name: String, now: Instant) -> Member? {
    guard let key = node.members.key(named: name), let slot = node.members.slot(of: key) else {
      return nil
    }
    return view(slot, now: now, withEntries: true)
  }

  package func localMember(now: Instant) -> Member {
    view(node.slot, now: now, withEntries: true)
  }

  package func localSummary(now: Instant) -> Member {
    view(node.slot, now: now, withEntries: false)
  }

  /// The entry of one key of one member, unless it is deleted; O(1).
  package func entry(_ key: String, of name: String) -> Entry? {
    guard let member = node.members.key(named: name), let slot = node.members.slot(of: member),
      let entry = node.members.state(slot).find(key), !entry.isDeleted, !entry.isReserved
    else { return nil }
    return entry.entry
  }

  /// The keys of the user that this node has set or deleted after `version`.
  ///
  /// It returns nil if they don't tell everything: tombstones are gone, or the node is leaving.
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

  /// The version held of a member's state; nil if it is unknown.
  package func version(of name: String) -> Version? {
    guard let key = node.members.key(named: name), let slot = node.members.slot(of: key) else {
      return nil
    }
    return node.members.state(slot).version
  }

  /// The known members that suspect a member, or did when it was judged.
  package func suspectedBy(of name: String) -> [MemberID] {
    guard let key = node.members.key(named: name), let slot = node.members.slot(of: key) else {
      return []
    }
    return node.members.status(slot).suspectedBy.compactMap { observer in
      node.members.slot(of: observer).map { node.members.id(inSlot: $0) }
    }
  }

  private func sortedMembers(now: Instant, withEntries: Bool) -> [Member] {
    var places = (0..<node.members.count).map {
      (name: NamePrefix(node.members.id(inSlot: $0).name), slot: $0)
    }
    places.sort {
      $0.name == $1.name
        ? node.members.id(inSlot: $0.slot) < node.members.id(inSlot: $1.slot) : $0.name < $1.name
    }
    return places.map { view($0.slot, now: now, withEntries: withEntries) }
  }

  /// The most bytes of a weight in decimal digits that is read.
  private static var weightSizeLimit: Int { 20 }

  private func weight(of state: VersionedState) -> Int? {
    guard let entry = state.find(ReservedKeys.participant), !entry.isDeleted else { return nil }
    // What others say can be as long as any value.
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

  func view(_ slot: Int, now: Instant, withEntries: Bool) -> Member {
    let record = node.members[slot]
    let elapsed = Int64(clamping: max(now, node.clock).since(record.verdictSince))
    let rest = node.configuration.memberExpiry - .nanoseconds(elapsed)
    return Member(
      id: record.id,
      address: record.endpoint,
      version: record.state.version,
      hasLeft: record.status.verdict == .left,
      isLeaving: record.isLive && record.state.find(ReservedKeys.leaving)?.isDeleted == false,
      isDown: record.status.verdict == .down,
      weight: weight(of: record.state),
      sealing: sealing(of: record.state),
      expiry: record.isLive ? nil : max(.zero, rest),
      isSelf: record.key == node.key,
      content: withEntries ? MemberEntries(record.state) : MemberEntries([])
    )
  }
}
