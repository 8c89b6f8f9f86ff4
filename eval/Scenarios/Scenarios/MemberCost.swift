internal import CAllocations
internal import GrapevineCommandLine
internal import GrapevineCore

/// Measures the memory that a member, and each of its entries, occupies in the member table.
enum MemberCost {
  /// Returns the heap bytes used by one member with the given number of entries.
  static func measure(entries: Int) -> Double {
    let members = min(20_000, max(100, 32_000 / max(1, entries)))
    let before = Double(allocations_in_use())
    let table = Sample.table(memberCount: members, entryCount: entries)
    return withExtendedLifetime(table) { Double(allocations_in_use()) - before } / Double(members)
  }

  /// Reports the size of a member for each entry count in `counts`, which must start with zero.
  static func report(_ counts: [Int], to outcome: inout Outcome, _ size: (Int) -> Double) {
    let sizes = counts.map(size)
    let rows: Column.Rows = zip(counts, sizes).map { count, bytes in
      let row: JSON = ["entries": count, "bytes_per_member": bytes]
      let perEntry: JSON = ["bytes_per_entry": (bytes - sizes[0]) / Double(count)]
      return ("\(count)", count == 0 ? row : row.adding(perEntry))
    }
    let columns = [
      Column("bytes per member", "bytes_per_member"), Column("bytes per key", "bytes_per_entry"),
    ]
    outcome.lines += TextTable.lines("keys of a member", columns, rows)
    outcome.add(["member_costs": rows.map(\.value)])
  }
}
