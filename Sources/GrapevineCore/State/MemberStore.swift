import GrapevineHashing

/// Stores member records in a dense, unordered array indexed by slot.
///
/// In a large cluster, a node knows only the identity and address of many members. Such a member is
/// *packed* into a few bytes, and gets a full record once there is more to store.
struct MemberStore: Sendable {
  /// The state of a member that has not published any entries yet.
  let emptyState: VersionedState

  /// For each slot, the index of its record, or the bitwise complement of its offset in `packed`.
  private var places: ContiguousArray<Int32> = []
  private var records: ContiguousArray<MemberRecord> = []
  /// The slot of each record.
  private var slots: ContiguousArray<UInt32> = []
  /// The cached ``MemberRecord/contribution`` of each record.
  private var contributions: ContiguousArray<UInt64> = []
  private var packed = PackedMembers()
  private let packedStatusHash = MemberStatus().hash

  init(emptyState: VersionedState) { self.emptyState = emptyState }

  var count: Int { places.count }
  var packedCount: Int { places.count - records.count }
}

// MARK: Reading

extension MemberStore {
  subscript(slot: Int) -> MemberRecord {
    let place = Int(places[slot])
    return place >= 0 ? records[place] : unpacked(slot)
  }

  /// Reads one field of a record; returns `otherwise` if the member is packed.
  @inline(__always)
  func read<Part>(
    _ slot: Int,
    otherwise: @autoclosure () -> Part,
    _ part: (borrowing MemberRecord) -> Part
  ) -> Part {
    let place = Int(places[slot])
    return place >= 0 ? part(records[place]) : otherwise()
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
    let place = Int(places[slot])
    guard place < 0 else { return contributions[place] }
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
    if places[slot] < 0 { packed.write(at: offset(slot), key: key, to: &bytes) }
    return places[slot] < 0
  }

  private func offset(_ slot: Int) -> Int { Int(~places[slot]) }

  @inline(never)
  private func unpacked(_ slot: Int) -> MemberRecord {
    MemberRecord(
      id: packed.id(at: offset(slot)),
      endpoint: packed.endpoint(at: offset(slot)),
      status: MemberStatus(),
      verdictSince: PastInstant(.zero),
      state: emptyState
    )
  }
}

// MARK: Changing

extension MemberStore {
  /// Adds a member in the next slot; the first member, usually this node, is never packed.
  mutating func append(_ record: MemberRecord) {
    places.makeRoom()
    if count > 0, record.isBare, let offset = packed.append(record.id, record.endpoint) {
      places.append(~offset)
    } else {
      places.append(keep(record, in: count))
    }
  }

  /// Removes a member and moves the last member into its slot.
  mutating func remove(_ slot: Int) {
    let index = recordIndex(slot)
    places[Int(slots[slots.count - 1])] = Int32(index)
    records.replaceByLast(index)
    slots.replaceByLast(index)
    contributions.replaceByLast(index)
    places.replaceByLast(slot)
    if slot < count, places[slot] >= 0 { slots[Int(places[slot])] = UInt32(slot) }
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
  mutating func note(_ slot: Int, _ body: (inout MemberRecord) -> Void) {
    let index = recordIndex(slot)
    body(&records[index])
  }

  /// Returns the index of a member's full record, unpacking the member first if necessary.
  @inline(__always)
  private mutating func recordIndex(_ slot: Int) -> Int {
    if places[slot] < 0 { unpack(slot) }
    return Int(places[slot])
  }

  @inline(never)
  private mutating func unpack(_ slot: Int) {
    let record = unpacked(slot)
    packed.release(at: offset(slot))
    places[slot] = keep(record, in: slot)
    // Compacting visits every slot, so wait until it frees a few bytes per slot.
    guard packed.releasedSize > max(packed.size / 2, 2 * count) else { return }
    var rest = PackedMembers()
    for slot in places.indices where places[slot] < 0 {
      places[slot] = ~rest.append(at: offset(slot), of: packed)
    }
    packed = rest
  }

  private mutating func keep(_ record: MemberRecord, in slot: Int) -> Int32 {
    records.makeRoom()
    slots.makeRoom()
    contributions.makeRoom()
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
      try require(places[Int(slot)] == index, "a record lies in another slot")
    }
    let sizes = places.filter { $0 < 0 }.map { packed.size(at: Int(~$0)) }
    try require(sizes.count == packedCount, "a record has two slots")
    try require(sizes.reduce(packed.releasedSize, +) == packed.size, "packed bytes are lost")
  }
}

extension ContiguousArray {
  /// Grows a full array by an eighth, because doubling wastes too much memory in large clusters.
  fileprivate mutating func makeRoom() {
    if count == capacity { reserveCapacity(count + count / 8 + 4) }
  }

  fileprivate mutating func replaceByLast(_ index: Int) {
    let last = removeLast()
    if index < count { self[index] = last }
  }
}
