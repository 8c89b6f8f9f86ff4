/// Stores member records in a dense, unordered array indexed by slot.
struct MemberStore: Sendable {
  private(set) var records: ContiguousArray<MemberRecord> = []
  /// The cached ``MemberRecord/contribution`` of each record.
  private(set) var contributions: ContiguousArray<UInt64> = []

  /// Adds a member in the next slot.
  mutating func append(_ record: MemberRecord) {
    records.growIfFull()
    contributions.growIfFull()
    records.append(record)
    contributions.append(record.contribution)
  }

  /// Removes a member and moves the last member into its slot.
  mutating func remove(_ slot: Int) {
    records.swapRemove(at: slot)
    contributions.swapRemove(at: slot)
  }

  /// Changes a record in place.
  @inline(__always)
  mutating func update<Result>(_ slot: Int, _ body: (inout MemberRecord) -> Result) -> Result {
    let result = body(&records[slot])
    contributions[slot] = records[slot].contribution
    return result
  }

  /// Updates fields that aren't replicated, without recomputing the record's contribution.
  @inline(__always)
  mutating func updateUnreplicated(_ slot: Int, _ body: (inout MemberRecord) -> Void) {
    body(&records[slot])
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
