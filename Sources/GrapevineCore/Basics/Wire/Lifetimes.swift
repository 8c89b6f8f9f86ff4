/// Encodes the times to live of a state field's entries, as runs of entries with the same one.
struct LifetimeWriter {
  private var runs: [(count: UInt64, lifetime: UInt32)] = []
  /// The number of entries without a time to live since the last run.
  private var skippedCount: UInt64 = 0
  /// The most bytes that the field takes.
  private var size: Int = 0

  /// The most bytes of a run, since a section has fewer than 2^28 entries.
  private static var runSize: Int { 4 + 5 }

  /// Returns the most bytes that the field takes with a further entry.
  @inline(__always)
  func size(adding header: EntryHeader) -> Int {
    guard header.lifetime > 0, skippedCount > 0 || runs.last?.lifetime != header.lifetime else {
      return size
    }
    return max(size, 4) + Self.runSize + (skippedCount > 0 ? varintSize(skippedCount) + 1 : 0)
  }

  @inline(__always)
  mutating func add(_ header: EntryHeader) {
    guard header.lifetime > 0 else { return skippedCount += 1 }
    size = size(adding: header)
    if skippedCount > 0 { runs.append((exchange(&skippedCount, with: 0), 0)) }
    if runs.last?.lifetime != header.lifetime { runs.append((0, header.lifetime)) }
    runs[runs.count - 1].count += 1
  }

  /// Writes the field, if any entry has a time to live.
  func write(to bytes: inout [UInt8]) {
    guard !runs.isEmpty else { return }
    let field = Section.begin(tag: Section.Tag.lifetimes, in: &bytes)
    for run in runs {
      bytes.appendVarint(run.count)
      bytes.appendVarint(UInt64(run.lifetime))
    }
    Section.end(field, in: &bytes)
  }
}

/// Reads the entries of a validated state field, each with its time to live.
struct EntryReader {
  private var entries: WireReader
  private var lifetimes: WireReader
  private var version: Version
  private var run: (count: UInt64, lifetime: UInt32) = (0, 0)

  init(_ state: Section.State) {
    (entries, lifetimes) = (WireReader(state.entries), WireReader(state.lifetimes))
    version = state.base
  }

  @inline(__always)
  mutating func next(_ bytes: Span<UInt8>) -> EntryHeader? {
    guard !entries.isAtEnd, var header = try? EntryHeader.read(bytes, &entries, after: version)
    else { return nil }
    version = header.version
    if run.count == 0, !lifetimes.isAtEnd { readRun(bytes) }
    guard run.count > 0 else { return header }
    run.count -= 1
    if !header.isDeleted { header.lifetime = run.lifetime }
    return header
  }

  /// Reads the next run; an invalid one ends the field, which a node may also ignore.
  private mutating func readRun(_ bytes: Span<UInt8>) {
    guard let count = try? lifetimes.varint(bytes), count > 0,
      let lifetime = try? UInt32(exactly: lifetimes.varint(bytes))
    else { return lifetimes = WireReader(0..<0) }
    run = (count, lifetime)
  }
}
