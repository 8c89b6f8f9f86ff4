package import GrapevineHashing

/// All members that a node knows, indexed by key, by name and in key order.
///
/// Records are stored in a dense, unordered array. A sorted key index and a name table point into
/// that array. Every change updates the fingerprint incrementally, so reading the fingerprint is
/// O(1).
package struct MemberTable: Sendable {
  /// The wrapping sum of all members' contributions.
  package private(set) var fingerprint: UInt64 = 0
  /// The memory that all members' states use, in bytes.
  package private(set) var footprint = 0
  /// A counter that increases whenever a member comes or goes, or changes address, state or zone.
  package private(set) var membershipChanges: UInt64 = 0

  /// Whether this node has reported reaching `memberLimit`; reset whenever a member expires.
  var hasReportedLimit = false
  /// At most one list with entries, and one without.
  var cachedLists: [CachedMemberList] = []
  /// The members that have published a roster since the last round.
  var newRosters: Set<MemberKey> = []

  /// The state of a member that has not published any entries yet.
  package let emptyState: VersionedState

  private var store: MemberStore = MemberStore()
  private(set) var order = MemberOrder()
  private var names: NameTable
  private var lists = MemberLists()
  /// The members by zone; nil in a node without a zone, which has no use for it.
  private(set) var zones: ZoneIndex?

  /// Creates an empty table; `hash` must be keyed with a secret of this node.
  package init(hash: SipHash, indexesZones: Bool = false) {
    zones = indexesZones ? ZoneIndex() : nil
    names = NameTable(hash: hash)
    emptyState = VersionedState(hash: hash)
  }

  package var count: Int { order.count }
  package var liveCount: Int { order.liveCount }
}

// MARK: Reading

extension MemberTable {
  package func contains(_ key: MemberKey) -> Bool { slot(of: key) != nil }

  package func slot(of key: MemberKey) -> Int? {
    order.find(key).map { order[$0].slot }
  }

  /// A copy of the record in a slot; slots change when a member is removed.
  ///
  /// The accessors below are cheaper if only one field is needed.
  package subscript(slot: Int) -> MemberRecord { store.records[slot] }

  func id(inSlot slot: Int) -> MemberID { store.records[slot].id }
  package func key(inSlot slot: Int) -> MemberKey { store.records[slot].key }
  package func endpoint(inSlot slot: Int) -> Endpoint { store.records[slot].endpoint }
  package func isLive(_ slot: Int) -> Bool { store.records[slot].isLive }
  package func isLive(_ key: MemberKey) -> Bool { slot(of: key).map { isLive($0) } ?? false }
  package func isDown(_ slot: Int) -> Bool { status(slot).state == .down }
  /// Returns whether an observer suspects the member, and the member has not refuted the suspicion.
  package func isSuspected(_ slot: Int) -> Bool { !store.records[slot].status.suspectedBy.isEmpty }
  /// Returns when the last packet from the member arrived, or zero if none has.
  package func heardAt(_ slot: Int) -> Instant { store.records[slot].heardAt }

  @inline(__always)
  func state(_ slot: Int) -> VersionedState { store.records[slot].state }

  func zone(of key: MemberKey) -> String? { slot(of: key).flatMap { state($0).zone } }

  @inline(__always)
  func isWhole(_ slot: Int) -> Bool { store.records[slot].state.isWhole }

  @inline(__always)
  func status(_ slot: Int) -> MemberStatus { store.records[slot].status }

  func digestEntry(_ slot: Int) -> DigestEntry { store.records[slot].digestEntry }

  package func key(named name: String) -> MemberKey? {
    guard let slot = names.find(name, in: store) else { return nil }
    return store.records[slot].key
  }

  /// Returns the identities for `keys`, skipping unknown members.
  func identities(of keys: [MemberKey]) -> [MemberID] {
    keys.compactMap { key in slot(of: key).map { store.records[$0].id } }
  }

  /// Returns the positions, in key order, of the members with keys from `lower` through `upper`.
  ///
  /// - Complexity: O(log(`count`)), like looking up the member at a position.
  package func positions(from lower: MemberKey, through upper: MemberKey) -> Range<Int> {
    let start = order.rank(atOrAbove: lower)
    guard upper < .highest else { return start..<order.count }
    return start..<max(start, order.rank(atOrAbove: upper.next))
  }

  /// Returns the number of members with a key below `key`.
  ///
  /// If `key` is in the table, this number is its position.
  package func position(atOrAbove key: MemberKey) -> Int { order.rank(atOrAbove: key) }

  /// The slot of the member at a position in key order.
  package func slot(at position: Int) -> Int { order[rank: position].slot }
  package func key(at position: Int) -> MemberKey { order[rank: position].key }

  /// Calls `body` with the slots of the members at `positions`, in key order, until it returns
  /// false.
  package func forEachSlot(at positions: Range<Int>, _ body: (Int) -> Bool) {
    order.forEach(in: positions) { body($0.slot) }
  }

  /// Calls `body` with the keys of the members at `positions`, in order.
  func forEachKey(at positions: Range<Int>, _ body: (MemberKey) -> Void) {
    order.forEach(in: positions) {
      body($0.key)
      return true
    }
  }

  /// Appends the digest entries of the members at `positions`, until `bytes` exceeds `limit`.
  func writeDigestEntries(at positions: Range<Int>, to bytes: inout [UInt8], limit: Int = .max) {
    order.forEach(in: positions) {
      digestEntry($0.slot).write(to: &bytes)
      return bytes.count <= limit
    }
  }

  /// Returns the wrapping sum of the contributions of the members at `positions`.
  ///
  /// - Complexity: O(positions / 64 + 64).
  package func fingerprint(of positions: Range<Int>) -> UInt64 {
    order.sum(of: positions, in: store)
  }

  /// Returns the number of live members with a key below `key`.
  package func liveRank(atOrAbove key: MemberKey) -> Int { order.liveRank(atOrAbove: key) }

  /// Returns the slot of the member at index `rank` in key order, counting only live members.
  package func slot(atLiveRank rank: Int) -> Int { order[liveRank: rank].slot }
}

// MARK: Departed, recently heard and watched members

extension MemberTable {
  /// The slots of the members that are down or have left, in key order.
  package var departed: [Int] { lists.departed.compactMap(slot(of:)) }

  /// Returns the time since a departed member went down or left.
  func absence(of slot: Int, now: Instant) -> TimeAmount {
    now.since(store.records[slot].departedAt)
  }

  /// Returns the slots of up to 32 live members that sent a packet since `time`.
  ///
  /// The most recent sender comes last.
  package func recentlyHeard(since time: Instant) -> [Int] {
    lists.recentlyHeard.compactMap(slot(of:)).filter { isLive($0) && heardAt($0) >= time }
  }

  /// Returns the number of live members at an address, or nil if the address isn't watched.
  package func liveCount(at endpoint: Endpoint) -> Int? { lists.liveCount(at: endpoint) }

  /// Starts counting the live members at these addresses, and may stop watching other addresses.
  ///
  /// - Complexity: O(`count`) if any address is new; otherwise no member is visited.
  package mutating func watch(_ endpoints: [Endpoint]) {
    guard endpoints.contains(where: { liveCount(at: $0) == nil }) else { return }
    lists.watch(endpoints)
    for slot in 0..<count where isLive(slot) {
      lists.adjustLiveCount(by: 1, at: store.records[slot].endpoint)
    }
  }
}

// MARK: Changing

extension MemberTable {
  /// Adds a member in the last slot; its key and name must not be in the table yet.
  package mutating func insert(_ record: MemberRecord) {
    assert(order.find(record.key) == nil, "\(record.id) is known")
    assert(key(named: record.id.name) == nil, "the name of \(record.id) is known")
    store.append(record)
    order.insert(MemberOrder.Item(key: record.key, slot: count), isLive: record.isLive, in: store)
    names.append(in: store)
    lists.insert(record.key, at: record.endpoint, isLive: record.isLive)
    if record.isLive { zones?.insert(record.key, into: record.state.zone) }
    fingerprint &+= store.contributions[count - 1]
    footprint += record.state.footprint
    membershipChanges += 1
    if !cachedLists.isEmpty { outdateLists(at: count - 1) }
  }

  /// Removes a member and moves the last member into its slot.
  package mutating func remove(_ key: MemberKey) -> MemberRecord? {
    guard let location = order.find(key) else { return nil }
    let slot = order[location].slot
    let record = store.records[slot]
    if !cachedLists.isEmpty { outdateLists(at: slot) }
    names.remove(slot, in: store)
    order.remove(location, contribution: record.contribution)
    lists.remove(key, at: record.endpoint, isLive: record.isLive)
    lists.removeHeard(key)
    if record.isLive { zones?.remove(key, from: record.state.zone) }
    store.remove(slot)
    names.releaseSpareCapacity(in: store)
    if slot < count, let moved = order.find(store.records[slot].key) { order.setSlot(moved, slot) }
    fingerprint &-= record.contribution
    footprint -= record.state.footprint
    membershipChanges += 1
    return record
  }

  /// Updates the record in a slot in place, and keeps the fingerprint and indexes up to date.
  package mutating func update<Result>(
    _ slot: Int,
    _ body: (inout MemberRecord) -> Result
  ) -> Result {
    let key = store.records[slot].key
    if !cachedLists.isEmpty { outdateLists(at: slot) }
    let before = store.contributions[slot]
    let result = store.update(slot) { record in
      let (endpoint, oldState) = (record.endpoint, record.status.state)
      let wasEmpty = record.state.version == 0
      footprint -= record.state.footprint
      let result = body(&record)
      footprint += record.state.footprint
      if wasEmpty, record.state.version > 0 { record.state.readZone() }
      let hasNewZone = wasEmpty && record.state.zone != nil
      guard record.status.state != oldState || record.endpoint != endpoint || hasNewZone else {
        return result
      }
      membershipChanges += 1
      if oldState == .alive { zones?.remove(key, from: wasEmpty ? nil : record.state.zone) }
      if record.isLive { zones?.insert(key, into: record.state.zone) }
      lists.remove(key, at: endpoint, isLive: oldState == .alive)
      lists.insert(key, at: record.endpoint, isLive: record.isLive)
      if let location = order.find(key) { order.setLive(location, record.isLive) }
      return result
    }
    let difference = store.contributions[slot] &- before
    fingerprint &+= difference
    order.add(difference, toSumOf: key)
    return result
  }

  @inline(never)
  private mutating func outdateLists(at slot: Int) {
    let (key, name) = (store.records[slot].key, store.records[slot].id.name)
    let isLarge = state(slot).footprint >= CachedMemberList.largeSize
    updateCachedLists { $0.recordChange(of: key, named: name, isLarge: isLarge) }
  }

  mutating func updateCachedLists(_ body: (inout CachedMemberList) -> Void) {
    for index in cachedLists.indices.reversed() {
      body(&cachedLists[index])
      if !cachedLists[index].isWorthKeeping { cachedLists.remove(at: index) }
    }
  }

  /// Records that a packet from the member arrived.
  package mutating func recordHeard(_ slot: Int, at time: Instant) {
    store.updateUnreplicated(slot) {
      $0.heardAt = time
      lists.recordHeard($0.key)
    }
  }

  /// Records the version of a member's state that a peer's digest lists.
  package mutating func recordAnnouncedVersion(_ slot: Int, _ version: Version) {
    if version > 0 {
      store.updateUnreplicated(slot) { $0.announcedVersion = max($0.announcedVersion, version) }
    }
  }

  /// Records which version of this node's state the member has.
  package mutating func recordConfirmedVersion(_ slot: Int, _ version: Version) {
    store.updateUnreplicated(slot) { $0.confirmedVersion = version }
  }

  /// Records the round-trip time of a ping to the member.
  package mutating func recordRoundTrip(_ slot: Int, _ time: TimeAmount) {
    store.updateUnreplicated(slot) {
      $0.roundTrip = UInt32(clamping: max(1, time.wholeMicroseconds))
    }
  }

  /// Moves every `heardAt` forward, so that a pause of this process doesn't count as silence.
  package mutating func shiftHeardTimes(by pause: TimeAmount) {
    for slot in 0..<count where heardAt(slot) > .zero {
      store.updateUnreplicated(slot) { $0.heardAt = $0.heardAt.advanced(by: pause) }
    }
  }
}

// MARK: Invariants

extension MemberTable: SelfVerifying {
  /// Throws if the sums or indexes are inconsistent with the records.
  package func verifyInvariants() throws(BrokenInvariant) {
    try require(store.records.count == count && names.count == count, "counts differ")
    try order.verifyInvariants(in: store)
    var bytes = 0
    var recount = MemberLists()
    var zoneRecount = zones.map { _ in ZoneIndex() }
    recount.watch(lists.watchedEndpoints)
    for slot in 0..<count {
      let record = store.records[slot]
      try require(self.slot(of: record.key) == slot, "a key leads elsewhere")
      try require(names.find(record.id.name, in: store) == slot, "a name leads elsewhere")
      try require(
        store.contributions[slot] == record.contribution,
        "a contribution is stale"
      )
      bytes += record.state.footprint
      recount.insert(record.key, at: record.endpoint, isLive: record.isLive)
      if record.isLive { zoneRecount?.insert(record.key, into: record.state.zone) }
      try record.state.verifyInvariants()
    }
    try require(recount.matches(lists) && zoneRecount == zones, "a list of members is stale")
    try require(
      fingerprint(of: 0..<count) == fingerprint && bytes == footprint
        && count - lists.departed.count == liveCount,
      "sums do not agree"
    )
  }
}
