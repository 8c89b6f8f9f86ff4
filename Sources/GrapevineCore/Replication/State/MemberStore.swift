import GrapevineHashing

/// Stores member records in a dense, unordered array indexed by slot.
///
/// In a large cluster, a node knows only the identity and address of many members. Such a member is
/// *packed* into a few bytes, and gets a full record once there is more to store.
struct MemberStore: Sendable {
  /// The state of a member that has not published any entries yet.
  let emptyState: VersionedState

  /// For each slot, the member's index in `records`, or `~offset` if the member is in `packed`.
  private var locations: ContiguousArray<Int32> = []
  private var records: ContiguousArray<MemberRecord> = []
  /// The slot of each record.
  private var slots: ContiguousArray<UInt32> = []
  /// The cached ``MemberRecord/contribution`` of each record.
  private var contributions: ContiguousArray<UInt64> = []
  private var packed = PackedMembers()
  private let packedStatusHash = MemberStatus().hash

  init(emptyState: VersionedState) { self.emptyState = emptyState }

  var count: Int { locations.count }
  var packedCount: Int { locations.count - records.count }
}

// MARK: Reading

extension MemberStore {
  subscript(slot: Int) -> MemberRecord {
    let location = Int(locations[slot])
    return location >= 0 ? records[location] : unpacked(slot)
  }

  /// Reads one field of a record; returns `otherwise` if the member is packed.
  @inline(__always)
  func read<Field>(
    _ slot: Int,
    otherwise: @autoclosure () -> Field,
    _ field: (borrowing MemberRecord) -> Field
  ) -> Field {
    let location = Int(locations[slot])
    return location >= 0 ? field(records[location]) : otherwise()
  }

  @inline(__always)
  func key(_ slot: Int) -> MemberKey {
    read(slot, otherwise: packed.key(at: offset(slot))) { $0.key }
  }

  @inline(__always)
  func endpoint(_ slot: Int) -> Endpoint {
    read(slot, otherwise: packed.endpoint(at: offset(slot))) { $0.endpoint }
  }

  @inline(__always)
  func id(_ slot: Int) -> MemberID { read(slot, otherwise: packed.id(at: offset(slot))) { $0.id } }

  func name(_ slot: Int) -> String {
    read(slot, otherwise: packed.name(at: offset(slot))) { $0.id.name }
  }

  @inline(__always)
  func contribution(_ slot: Int, key: MemberKey) -> UInt64 {
    let location = Int(locations[slot])
    guard location < 0 else { return contributions[location] }
    return MemberRecord.contribution(of: key, .none, statusHash: packedStatusHash)
  }

  @inline(__always)
  func digestEntry(_ slot: Int, key: MemberKey) -> DigestEntry {
    let hash = MemberStatus.shorten(packedStatusHash)
    return read(slot, otherwise: DigestEntry(key: key, progress: .none, statusHash: hash)) {
      $0.digestEntry
    }
  }

  func nameHash(_ slot: Int, by secret: SipHash) -> UInt64 {
    read(slot, otherwise: packed.nameHash(at: offset(slot), by: secret)) {
      $0.id.name.hash(by: secret)
    }
  }

  /// See ``MemberTable/writeIfPacked(_:key:to:)``.
  func writeIfPacked(_ slot: Int, key: MemberKey, to bytes: inout [UInt8]) -> Bool {
    if locations[slot] < 0 { packed.write(at: offset(slot), key: key, to: &bytes) }
    return locations[slot] < 0
  }

  private func offset(_ slot: Int) -> Int { Int(~locations[slot]) }

  @inline(never)
  private func unpacked(_ slot: Int) -> MemberRecord {
    MemberRecord(
      id: packed.id(at: offset(slot)),
      endpoint: packed.endpoint(at: offset(slot)),
      status: MemberStatus(),
      departedAt: PastInstant(.zero),
      state: emptyState
    )
  }
}

// MARK: Changing

extension MemberStore {
  /// Adds a member in the next slot; the first member, usually this node, is never packed.
  mutating func append(_ record: MemberRecord) {
    locations.growIfFull()
    if count > 0, record.isPackable, let offset = packed.append(record.id, record.endpoint) {
      locations.append(~offset)
    } else {
      locations.append(appendRecord(record, in: count))
    }
  }

  /// Removes a member and moves the last member into its slot.
  mutating func remove(_ slot: Int) {
    let index = recordIndex(slot)
    locations[Int(slots[slots.count - 1])] = Int32(index)
    records.swapRemove(at: index)
    slots.swapRemove(at: index)
    contributions.swapRemove(at: index)
    locations.swapRemove(at: slot)
    if slot < count, locations[slot] >= 0 { slots[Int(locations[slot])] = UInt32(slot) }
  }

  /// Changes a record in place.
  @inline(__always)
  mutating func update<Result>(_ slot: Int, _ body: (inout MemberRecord) -> Result) -> Result {
    let index = recordIndex(slot)
    let result = body(&records[index])
    contributions[index] = records[index].contribution
    return result
  }

  /// Updates fields that aren't replicated, without recomputing the record's contribution.
  @inline(__always)
  mutating func updateUnreplicated(_ slot: Int, _ body: (inout MemberRecord) -> Void) {
    let index = recordIndex(slot)
    body(&records[index])
  }

  /// Returns the index of a member's full record, unpacking the member first if necessary.
  @inline(__always)
  private mutating func recordIndex(_ slot: Int) -> Int {
    if locations[slot] < 0 { unpack(slot) }
    return Int(locations[slot])
  }

  @inline(never)
  private mutating func unpack(_ slot: Int) {
    let record = unpacked(slot)
    packed.release(at: offset(slot))
    locations[slot] = appendRecord(record, in: slot)
    // Compaction visits every slot, so postpone it until it would free a few bytes per slot.
    guard packed.releasedSize > max(packed.size / 2, 2 * count) else { return }
    var compacted = PackedMembers()
    for slot in locations.indices where locations[slot] < 0 {
      locations[slot] = ~compacted.append(at: offset(slot), of: packed)
    }
    packed = compacted
  }

  private mutating func appendRecord(_ record: MemberRecord, in slot: Int) -> Int32 {
    records.growIfFull()
    slots.growIfFull()
    contributions.growIfFull()
    records.append(record)
    slots.append(UInt32(slot))
    contributions.append(record.contribution)
    return Int32(records.count - 1)
  }
}

extension MemberStore: SelfVerifying {
  /// Throws if slots, records and packed bytes are inconsistent.
  func verifyInvariants() throws(BrokenInvariant) {
    for (index, slot) in slots.enumerated() {
      try require(locations[Int(slot)] == index, "a record lies in another slot")
    }
    let sizes = locations.filter { $0 < 0 }.map { packed.size(at: Int(~$0)) }
    try require(sizes.count == packedCount, "a record has two slots")
    try require(sizes.reduce(packed.releasedSize, +) == packed.size, "packed bytes are lost")
  }
}

extension ContiguousArray {
  /// Grows a full array by an eighth, because doubling wastes too much memory in large clusters.
  fileprivate mutating func growIfFull() {
    if count == capacity { reserveCapacity(count + count / 8 + 4) }
  }

  fileprivate mutating func swapRemove(at index: Int) {
    let last = removeLast()
    if index < count { self[index] = last }
    releaseSpareCapacity()
  }
}
