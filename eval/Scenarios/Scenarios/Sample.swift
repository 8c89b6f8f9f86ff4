package import GrapevineCore
internal import GrapevineHashing

/// Builds synthetic members for benchmarks and memory measurements.
package enum Sample {
  package static let startTime = Instant(nanoseconds: 1_000_000_000)

  package static func id(_ index: Int) -> MemberID {
    MemberID(name: "node-\(100_000 + index)", generation: 1)
  }

  package static func key(_ index: Int) -> MemberKey { MemberKey(id(index)) }

  package static func endpoint(_ index: Int) -> Endpoint {
    // Use a loopback address, because a real node may send packets to it.
    Endpoint(ipv4: 0x7F00_0001 + UInt32(index), port: 7_000)
  }

  /// Returns an entry with an 8-byte key and an 11-byte value.
  package static func entry(_ version: Version) -> StoredEntry {
    StoredEntry(
      key: "key-\(1_000 + version % 9_000)",
      value: Array("value-\(10_000 + version % 90_000)".utf8),
      version: version,
      isDeleted: false
    )
  }

  private static let hash = SipHash(key0: 1, key1: 2)
  private static let empty = VersionedState(hash: hash)

  /// Returns the record that other nodes store for a member.
  package static func record(_ index: Int, entryCount: Int = 0) -> MemberRecord {
    var record = MemberRecord(
      id: id(index),
      endpoint: endpoint(index),
      status: MemberStatus(),
      departedAt: PastInstant(startTime),
      state: empty
    )
    for version in 0..<entryCount { record.state.put(entry(Version(version + 1))) }
    return record
  }

  /// Sorts member indices by member key, which is the fastest order for inserting into a large
  /// table.
  package static func inKeyOrder(_ members: some Sequence<Int>) -> [Int] {
    members.map { (key: key($0), index: $0) }.sorted { $0.key < $1.key }.map(\.index)
  }

  /// Returns a member table whose slots are in key order.
  package static func table(memberCount: Int, entryCount: Int = 0) -> MemberTable {
    var table = MemberTable(hash: hash)
    for index in inKeyOrder(0..<memberCount) {
      table.insert(record(index, entryCount: entryCount))
    }
    return table
  }
}
