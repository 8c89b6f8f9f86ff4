import GrapevineCore
import Testing

@testable import GrapevineMaps

struct MapSnapshotTests {
  /// The example of format 1 in docs/internals/maps.md, which every later release must read.
  private let stored: [UInt8] = """
    47 56 4d 41 50 01 02 66 2f e8 03 00 00 00 00 00 00 84 07
    01 61 0a 03 6f 6e 01 62 05 00 84 fb e2 2c 15 7e 6d 3d
    """.split(whereSeparator: \.isWhitespace).compactMap { UInt8($0, radix: 16) }

  private let records: [(key: NameKey, record: MapRecord)] = [
    (NameKey(name: "a"), MapRecord(stamp: 990, value: Array("on".utf8))),
    (NameKey(name: "b"), MapRecord(stamp: 995, value: nil)),
  ]

  @Test func `Format 1 is written and read as documented`() throws {
    #expect(MapSnapshot(name: "f/", clock: 1_000, horizon: 100, records: records).bytes == stored)
    let snapshot = try MapSnapshot(stored)
    #expect(snapshot.name == "f/" && snapshot.clock == 1_000 && snapshot.horizon == 100)
    #expect(snapshot.records.elementsEqual(records, by: ==))
  }

  @Test func `A snapshot that is cut short, extended or changed anywhere is refused`() {
    for index in stored.indices {
      var changed = stored
      changed[index] ^= 1
      #expect(throws: MapRefusal.self) { try MapSnapshot(changed) }
      #expect(throws: MapRefusal.self) { try MapSnapshot(Array(stored[..<index])) }
    }
    #expect(throws: MapRefusal.self) { try MapSnapshot(stored + [10]) }
  }

  @Test func `A later format is named as such`() {
    var later = stored
    later[5] = 2
    let error = #expect(throws: MapRefusal.self) { try MapSnapshot(later) }
    #expect(error?.description.contains("format 2") == true)
  }
}
