import TestSupport
import GrapevineCore
import Testing

@Suite(.computing) struct EntryLogTests {
  private static let pageSize = 16_384
  private static let placeCount = 1_024

  /// Returns an entry that occupies `size` bytes in a page, if it is among the page's first hundred
  /// versions.
  private static func entry(ofSize size: Int, at version: Version) -> StoredEntry {
    for valueSize in max(0, size - 8)...size {
      let value = [UInt8](repeating: UInt8(truncatingIfNeeded: version), count: valueSize)
      let entry = StoredEntry(key: "k", value: value, version: version, isDeleted: false)
      if entry.size(after: version - 1) == size { return entry }
    }
    preconditionFailure("no entry takes \(size) bytes")
  }

  private static func content(of log: EntryLog) -> [Entry] {
    var entries: [Entry] = []
    log.forEach { entry in
      entries.append(entry.entry)
      return true
    }
    return entries
  }

  @Test(.slow) func `the log and its copies match an array under random changes`() {
    for index in 0..<Environment.caseCount(usual: 40) {
      let seed = Environment.firstSeed &+ UInt64(index)
      var random = Xoshiro256(seed: seed)
      var log = EntryLog()
      var naive: [(place: EntryLog.Position, entry: Entry)] = []
      var version: Version = 0
      var copies: [(log: EntryLog, content: [Entry])] = []
      for _ in 0..<150 {
        switch random.index(16) {
        case 0..<9:
          version += 1 + random.below([1, 200, 1 << 40][random.index(3)])
          let size = [2, 300, 9_000, 40_000][random.index(4)]
          let value = [UInt8](repeating: UInt8(version & 255), count: random.index(size))
          let isDeleted = random.chance(1, outOf: 4)
          let entry = StoredEntry(
            key: "key \(random.index(1_000))",
            value: isDeleted ? [] : value,
            version: version,
            isDeleted: isDeleted
          )
          naive.append((log.append(entry), entry.entry))
        case 9..<14:
          guard !naive.isEmpty else { continue }
          log.vacate(naive.remove(at: random.index(naive.count)).place)
        case 14:
          copies.append((log, naive.map(\.entry)))
        default:
          log.repack { _, _, _ in }
          naive = zip(Self.places(of: log), naive).map { ($0, $1.entry) }
        }
        log.checkInvariants()
        let bound = random.below(version + 2)
        let next = log.first(after: bound).map { log[$0].version }
        guard Self.content(of: log) == naive.map(\.entry),
          log.last?.version == naive.last?.entry.version,
          next == naive.first(where: { $0.entry.version > bound })?.entry.version
        else {
          Issue.record("\(Environment.replay(case: index, filter: "EntryLogTests"))")
          return
        }
      }
      #expect(copies.allSatisfy { Self.content(of: $0.log) == $0.content })
    }
  }

  private static func places(of log: EntryLog) -> [EntryLog.Position] {
    var places: [EntryLog.Position] = []
    var place = log.first()
    while let here = place {
      places.append(here)
      place = log.next(after: here)
    }
    return places
  }

  @Test(arguments: [0, 1]) func `a page stores at most 16 KiB`(excess: Int) {
    var log = EntryLog()
    _ = log.append(Self.entry(ofSize: 10_000, at: 1))
    _ = log.append(Self.entry(ofSize: Self.pageSize - 10_000 + excess, at: 2))
    log.checkInvariants()
    #expect(log.pageCount == 1 + excess)
  }

  @Test func `a page stores at most 1,024 entries`() {
    var log = EntryLog()
    for version in 1...Version(Self.placeCount) {
      _ = log.append(StoredEntry(key: "k", value: [], version: version, isDeleted: true))
    }
    #expect(log.pageCount == 1)
    _ = log.append(StoredEntry(key: "k", value: [], version: 9_999, isDeleted: true))
    #expect(log.pageCount == 2)
    log.checkInvariants()
  }

  @Test func `an entry larger than a page gets its own page, which is freed with it`() {
    var log = EntryLog()
    _ = log.append(Self.entry(ofSize: 100, at: 1))
    let before = log.footprint
    let place = log.append(Self.entry(ofSize: 1_000_000, at: 2))
    _ = log.append(Self.entry(ofSize: 100, at: 3))
    #expect(log.pageCount == 3 && log[place].value.count > 999_000)
    #expect(log.footprint > before + 1_000_000)
    let held = log[place]
    log.vacate(place)
    #expect(log.pageCount == 2 && log.footprint < before + Self.pageSize + 500)
    #expect(held.value.count > 999_000)
    log.checkInvariants()
  }

  @Test func `removing all entries frees all pages`() {
    var log = EntryLog()
    var places: [EntryLog.Position] = []
    for version: Version in 1...20 {
      places.append(log.append(Self.entry(ofSize: 5_000, at: version)))
    }
    for place in places.dropFirst() { log.vacate(place) }
    log.checkInvariants()
    #expect(log.pageCount == 1)
    log.vacate(places[0])
    log.checkInvariants()
    #expect(log.pageCount == 0 && log.footprint == 0 && log.last == nil)
    _ = log.append(Self.entry(ofSize: 5, at: 21))
    #expect(log.entryCount == 1)
  }

  @Test func `appending another log reuses its pages without copying the entries`() throws {
    var first = EntryLog()
    var second = EntryLog()
    for version: Version in 1...1_000 {
      let entry = Self.entry(ofSize: 110, at: version)
      if version <= 300 { _ = first.append(entry) } else { _ = second.append(entry) }
    }
    let all = Self.content(of: first) + Self.content(of: second)
    let joining = try Allocations.count { first.append(contentsOf: second) }
    // The only allocations are for trimming the last page and for the list of pages.
    #expect(joining.size < Self.pageSize + 4_096)
    #expect(Self.content(of: first) == all)
    first.checkInvariants()
    first.append(contentsOf: EntryLog())
    #expect(Self.content(of: first) == all)
  }

  @Test func `a large log is repacked a few pages at a time, and stays small`() {
    var (log, random) = (EntryLog(), Xoshiro256(seed: 1))
    var places: [Version: EntryLog.Position] = [:]
    var versions: [Version] = Array(1...2_000)
    for version in versions { places[version] = log.append(Self.entry(ofSize: 500, at: version)) }
    var (mostMoves, largest): (Int, Int) = (0, 0)
    for version: Version in 2_001...12_000 {
      places[version] = log.append(Self.entry(ofSize: 500, at: version))
      let old = exchange(&versions[random.index(2_000)], with: version)
      if let place = places.removeValue(forKey: old) { log.vacate(place) }
      largest = max(largest, log.footprint)
      guard log.needsRepacking else { continue }
      var moveCount: Int = 0
      log.repack { entry, _, new in (places[entry.version], moveCount) = (new, moveCount + 1) }
      mostMoves = max(mostMoves, moveCount)
      let sought = versions[random.index(2_000)]
      #expect(log.first(after: sought - 1) == places[sought])
    }
    log.checkInvariants()
    #expect(Self.content(of: log).map(\.version) == versions.sorted())
    #expect(1...2 * Self.pageSize / 500 ~= mostMoves && largest < 2_000 * 500 * 5 / 2)
  }

  @Test func `a log needs repacking when more than half of its memory is wasted`() {
    var log = EntryLog()
    let places = (1...90).map { log.append(Self.entry(ofSize: 100, at: $0)) }
    // Keep the page's last entry, so that the page is not freed.
    for place in places.prefix(45) { log.vacate(place) }
    #expect(!log.needsRepacking)
    for place in places[45..<50] { log.vacate(place) }
    #expect(log.needsRepacking)
    let content = Self.content(of: log)
    let before = log.footprint
    log.repack { _, _, _ in }
    log.checkInvariants()
    #expect(
      !log.needsRepacking && log.footprint < before * 2 / 3 && Self.content(of: log) == content
    )
  }
}
