package import GrapevineHashing

/// Every member that a node knows, found by key, by name, and in key order.
///
/// Records lie dense in no order; a list of keys in order leads to them, and a table of names. The
/// fingerprint is kept up with every change, so reading it costs nothing.
package struct MemberTable: Sendable {
  /// The wrapping sum of all contributions.
  package private(set) var fingerprint: UInt64 = 0
  /// The sum of the states' footprints.
  package private(set) var footprint = 0
  /// Grows whenever a member comes or goes, or its address or verdict changes.
  package private(set) var addressChanges: UInt64 = 0

  /// Says that it has been told that no more members may be held, since there was room last.
  var hasToldLimit = false

  private var store: MemberStore
  private(set) var order = MemberOrder()
  private var names: NameTable
  private var lists = MemberLists()

  /// Creates an empty table; `hash` is a secret of the node.
  package init(hash: SipHash) {
    names = NameTable(hash: hash)
    store = MemberStore(emptyState: VersionedState(hash: hash))
  }

  package var count: Int { order.count }
  package var liveCount: Int { order.liveCount }
  /// How many members take only a few bytes, as no more is known than who and where they are.
  package var packedCount: Int { store.packedCount }
  /// What a member is held to have said before it has said anything.
  package var emptyState: VersionedState { store.emptyState }
}

// MARK: Reading

extension MemberTable {
  package func contains(_ key: MemberKey) -> Bool { slot(of: key) != nil }

  package func slot(of key: MemberKey) -> Int? {
    order.find(key).map { order[$0].slot }
  }

  /// A copy of the record in a slot; slots change when a member is removed.
  ///
  /// The methods that follow read a part of it for less.
  package subscript(slot: Int) -> MemberRecord { store[slot] }

  func id(inSlot slot: Int) -> MemberID { store.id(slot) }
  package func key(inSlot slot: Int) -> MemberKey { store.key(slot) }
  package func endpoint(inSlot slot: Int) -> Endpoint { store.endpoint(slot) }
  package func isLive(_ slot: Int) -> Bool { store.read(slot, otherwise: true) { $0.isLive } }
  package func isLive(_ key: MemberKey) -> Bool { slot(of: key).map { isLive($0) } ?? false }
  package func isDown(_ slot: Int) -> Bool { status(slot).verdict == .down }
  /// Says whether someone found the member silent, and it has not refuted that.
  package func isSuspected(_ slot: Int) -> Bool {
    store.read(slot, otherwise: false) { !$0.status.suspectedBy.isEmpty }
  }
  /// When a packet of the member itself came last; zero for never.
  package func heardAt(_ slot: Int) -> Instant { store.read(slot, otherwise: .zero) { $0.heardAt } }

  @inline(__always)
  func state(_ slot: Int) -> VersionedState { store.read(slot, otherwise: emptyState) { $0.state } }

  @inline(__always)
  func isWhole(_ slot: Int) -> Bool { store.read(slot, otherwise: true) { $0.state.isWhole } }

  @inline(__always)
  func status(_ slot: Int) -> MemberStatus {
    store.read(slot, otherwise: MemberStatus()) { $0.status }
  }

  /// What a digest says of the member in a slot, which has that key.
  func digestEntry(_ slot: Int, key: MemberKey) -> DigestEntry { store.digestEntry(slot, key: key) }

  /// The keys of all members; faster than to ask for each.
  var keysBySlot: [MemberKey] {
    var keys = [MemberKey](repeating: .lowest, count: count)
    order.forEach(in: 0..<count) {
      keys[$0.slot] = $0.key
      return true
    }
    return keys
  }

  package func key(named name: String) -> MemberKey? {
    guard let slot = names.find(name, in: store) else { return nil }
    return store.key(slot)
  }

  /// The identities of those members that are known.
  func identities(of keys: [MemberKey]) -> [MemberID] {
    keys.compactMap { key in slot(of: key).map { store[$0].id } }
  }

  /// The positions, in key order, of the members from `lower` to `upper`.
  ///
  /// - Complexity: O(log(`count`)), as to find the member at a position.
  package func positions(from lower: MemberKey, through upper: MemberKey) -> Range<Int> {
    let start = order.rank(atOrAbove: lower)
    guard upper < .highest else { return start..<order.count }
    return start..<max(start, order.rank(atOrAbove: upper.next))
  }

  /// How many members have lower keys, which is the position of the one with this key.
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

  /// Appends what a digest says of the members at `positions`, until `limit` is passed.
  func writeDigestEntries(at positions: Range<Int>, to bytes: inout [UInt8], limit: Int = .max) {
    order.forEach(in: positions) {
      store.digestEntry($0.slot, key: $0.key).write(to: &bytes)
      return bytes.count <= limit
    }
  }

  /// Appends a section with all that is known of a member if that is only who and where it is;
  /// says whether it did.
  package func writeIfPacked(_ slot: Int, key: MemberKey, to bytes: inout [UInt8]) -> Bool {
    store.writeIfPacked(slot, key: key, to: &bytes)
  }

  /// The wrapping sum over the members at `positions`.
  ///
  /// - Complexity: O(positions / 64 + 64).
  package func fingerprint(of positions: Range<Int>) -> UInt64 {
    order.sum(of: positions, in: store)
  }

  /// Live members with lower keys.
  package func liveRank(atOrAbove key: MemberKey) -> Int { order.liveRank(atOrAbove: key) }

  /// The slot of the live member that has so many live ones before it in key order.
  package func slot(atLiveRank rank: Int) -> Int { order[liveRank: rank].slot }
}

// MARK: The few that a round looks at

extension MemberTable {
  /// The slots of the members that are down or have left, in key order.
  package var departed: [Int] { lists.departed.compactMap(slot(of:)) }

  /// The slots of live members that were heard since a time: some dozens at most, the latest last.
  package func lastHeard(since time: Instant) -> [Int] {
    lists.heard.compactMap(slot(of:)).filter { isLive($0) && heardAt($0) >= time }
  }

  /// How many live members have an address; nil if it isn't watched.
  package func liveCount(at endpoint: Endpoint) -> Int? { lists.liveCount(at: endpoint) }

  /// Keeps count of the live members at these addresses; those given before may be dropped.
  ///
  /// - Complexity: O(`count`) only if one of them is new.
  package mutating func watch(_ endpoints: [Endpoint]) {
    guard endpoints.contains(where: { liveCount(at: $0) == nil }) else { return }
    lists.watch(endpoints)
    for slot in 0..<count where isLive(slot) { lists.count(1, at: store.endpoint(slot)) }
  }
}

// MARK: Changing

extension MemberTable {
  /// Adds a member whose key and name are not known, in the last slot.
  package mutating func insert(_ record: MemberRecord) {
    assert(order.find(record.key) == nil, "\(record.id) is known")
    assert(key(named: record.id.name) == nil, "the name of \(record.id) is known")
    store.append(record)
    order.insert(MemberOrder.Place(key: record.key, slot: count), isLive: record.isLive, in: store)
    names.append(in: store)
    lists.insert(record.key, at: record.endpoint, isLive: record.isLive)
    fingerprint &+= store.contribution(count - 1, key: record.key)
    footprint += record.state.footprint
    addressChanges += 1
  }

  /// Removes a member; the last record takes over its slot.
  package mutating func remove(_ key: MemberKey) -> MemberRecord? {
    guard let spot = order.find(key) else { return nil }
    let slot = order[spot].slot
    let record = store[slot]
    names.remove(slot, in: store)
    order.remove(spot, contribution: record.contribution)
    lists.remove(key, at: record.endpoint, isLive: record.isLive)
    lists.forgetHeard(key)
    store.remove(slot)
    if slot < count, let moved = order.find(store.key(slot)) { order.setSlot(moved, slot) }
    fingerprint &-= record.contribution
    footprint -= record.state.footprint
    addressChanges += 1
    return record
  }

  /// Changes the record in a slot, in place, and keeps the sums up.
  package mutating func update<Result>(
    _ slot: Int,
    _ body: (inout MemberRecord) -> Result
  ) -> Result {
    let key = store.key(slot)
    let before = store.contribution(slot, key: key)
    let result = store.update(slot) { record in
      let (endpoint, verdict) = (record.endpoint, record.status.verdict)
      footprint -= record.state.footprint
      let result = body(&record)
      footprint += record.state.footprint
      guard record.status.verdict != verdict || record.endpoint != endpoint else { return result }
      addressChanges += 1
      lists.remove(key, at: endpoint, isLive: verdict == .alive)
      lists.insert(key, at: record.endpoint, isLive: record.isLive)
      if let spot = order.find(key) { order.setLive(spot, record.isLive) }
      return result
    }
    let difference = store.contribution(slot, key: key) &- before
    fingerprint &+= difference
    order.add(difference, toSumOf: key)
    return result
  }

  /// Notes that a packet of the member itself has come.
  package mutating func noteHeard(_ slot: Int, at time: Instant) {
    store.note(slot) {
      $0.heardAt = time
      lists.noteHeard($0.key)
    }
  }

  /// Notes what a digest says of a member's version.
  package mutating func noteAnnounced(_ slot: Int, _ version: Version) {
    if version > 0 { store.note(slot) { $0.announced = max($0.announced, version) } }
  }

  /// Notes which version of this node's state the member holds.
  package mutating func noteConfirmed(_ slot: Int, _ version: Version) {
    store.note(slot) { $0.confirmed = version }
  }

  /// Notes how long an answer of the member took.
  package mutating func noteRoundTrip(_ slot: Int, nanoseconds: UInt64) {
    store.note(slot) { $0.roundTrip = UInt32(clamping: max(1, nanoseconds / 1_000)) }
  }

  /// Makes up for a time in which nothing could be heard.
  package mutating func shiftHeard(by nanoseconds: UInt64) {
    for slot in 0..<count where heardAt(slot) > .zero {
      store.note(slot) { $0.heardAt = $0.heardAt.advanced(by: nanoseconds) }
    }
  }
}

// MARK: Rules

extension MemberTable: SelfVerifying {
  /// Throws if sums, order or lists do not agree with the records.
  package func verifyInvariants() throws(BrokenInvariant) {
    try require(store.count == count && names.count == count, "counts differ")
    try store.verifyInvariants()
    try order.verifyInvariants(in: store)
    var bytes = 0
    var recount = MemberLists()
    recount.watch(lists.watchedEndpoints)
    for slot in 0..<count {
      let record = store[slot]
      try require(self.slot(of: record.key) == slot, "a key leads elsewhere")
      try require(names.find(record.id.name, in: store) == slot, "a name leads elsewhere")
      try require(
        store.contribution(slot, key: record.key) == record.contribution,
        "a contribution is stale"
      )
      bytes += record.state.footprint
      recount.insert(record.key, at: record.endpoint, isLive: record.isLive)
      try record.state.verifyInvariants()
    }
    try require(recount.agrees(with: lists), "a list of members is stale")
    try require(
      fingerprint(of: 0..<count) == fingerprint && bytes == footprint
        && count - lists.departed.count == liveCount,
      "sums do not agree"
    )
  }
}
