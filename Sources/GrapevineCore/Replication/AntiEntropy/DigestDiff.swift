/// The differences between a peer's digest and the member table, from which the reply is built.
package struct DigestDiff: Sendable {
  /// The sections that the peer lacks, in digest order.
  package var missing: [PendingSection] = []
  /// The number of sections in `missing` for members that are absent from the peer's digest.
  private var newMemberCount = 0
  /// The number of further absent members that were omitted because of `newMemberLimit`.
  private(set) var omittedCount = 0
  /// The maximum value of `newMemberCount`.
  private let newMemberLimit: Int
  /// The members to request from the peer, each with this node's current progress.
  package var wanted: [DigestEntry] = []
  /// The newer versions that the peer holds of members whose statuses agree.
  var gaps: [Hint] = []
  /// The key ranges whose fingerprints differ.
  package var ranges: [(lower: MemberKey, upper: MemberKey)] = []

  /// The members in the digest for which this node has a tombstone with a different status.
  package var tombstones: [MemberKey] = []

  /// The slots of live members for which both this node and the peer lack a version that is known
  /// to exist.
  var incomplete: [Int] = []

  /// The version of this node's state that the peer has, if the digest shows it.
  package var confirmedVersion: Version?

  /// Whether the digest describes a range of members, as the answer to a heartbeat does.
  var coversRange: Bool = false
  /// The terms of the answer, if the digest is a pull.
  var pull: PullRequest?

  package init(newMemberLimit: Int = .max) {
    self.newMemberLimit = newMemberLimit
  }

  /// Records that the peer knows none of the members at `positions`.
  ///
  /// - Complexity: O(members added to `missing`), not O(`positions`).
  mutating func addMissing(_ positions: Range<Int>, of table: MemberTable) {
    let listed = positions.prefix(newMemberLimit - newMemberCount)
    table.forEachKey(at: listed) { missing.append(.newMember($0)) }
    newMemberCount += listed.count
    omittedCount += positions.count - listed.count
  }

  package var isEmpty: Bool { wanted.isEmpty && ranges.isEmpty }

  /// The estimated size of the reply digest in bytes: header, requests and one set of fingerprints.
  var sizeEstimate: Int {
    guard !isEmpty else { return 0 }
    let fingerprintsSize = ranges.isEmpty ? 0 : MemberTable.fanout * DigestRange.maximumSize
    let requestsSize = max(DigestEntry.maximumSize, wanted.reduce(0) { $0 + $1.size })
    return PacketHeader.size + DigestRange.maximumSize + fingerprintsSize + requestsSize
  }

  /// Appends as much of the reply digest as fits; the next exchange covers the rest.
  ///
  /// The range at index `start` gets room first, so that no range always comes last.
  package func write(
    to bytes: inout [UInt8],
    limit: Int,
    preferring start: Int = 0,
    _ table: MemberTable
  ) {
    var entries: [DigestEntry] = []
    var size = bytes.count + DigestRange.maximumSize
    for entry in wanted.sorted(by: { $0.key < $1.key }) {
      guard entries.last?.key != entry.key else { continue }
      size += entry.size
      guard size <= limit else { break }
      entries.append(entry)
    }
    if !entries.isEmpty {
      DigestRange(lower: .lowest, upper: .highest, body: .wanted(count: entries.count))
        .write(to: &bytes)
      for entry in entries { entry.write(to: &bytes) }
    }
    let offset = bytes.count
    var lowerOffset: Int?
    for step in ranges.indices {
      let index = (start + step) % ranges.count
      if index == 0 { lowerOffset = bytes.count }
      let (lower, upper) = ranges[index]
      guard table.appendDigest(from: lower, through: upper, to: &bytes, limit: limit) else { break }
    }
    // The ranges of a digest must ascend.
    if let lowerOffset, lowerOffset > offset {
      bytes.replaceSubrange(offset..., with: bytes[lowerOffset...] + bytes[offset..<lowerOffset])
    }
  }
}

extension MemberTable {
  /// The number of subranges into which a differing range is split.
  package static let fanout = 16

  /// Appends a digest of a key range: one entry per member if they fit, or subrange fingerprints.
  ///
  /// The range is split into 16 subranges, or as many as fit. Returns false, and appends nothing,
  /// if not even two fingerprints fit within `limit`.
  package func appendDigest(
    from lower: MemberKey,
    through upper: MemberKey,
    to bytes: inout [UInt8],
    limit: Int
  ) -> Bool {
    let positions = positions(from: lower, through: upper)
    if appendEntries(positions, from: lower, through: upper, to: &bytes, limit: limit) {
      return true
    }
    let rangeCapacity = (limit - bytes.count) / DigestRange.maximumSize
    let partCount = min(Self.fanout, positions.count, rangeCapacity)
    guard partCount > 1 else { return false }
    var start = positions.lowerBound
    var partLower = lower
    for part in 1...partCount {
      let end = positions.lowerBound + positions.count * part / partCount
      let isLast = part == partCount
      let partUpper = isLast ? upper : MemberKey(rawValue: key(at: end).rawValue - 1)
      let sum = fingerprint(of: start..<end)
      DigestRange(
        lower: partLower,
        upper: partUpper,
        body: .fingerprint(sum, memberCount: end - start)
      ).write(to: &bytes)
      guard !isLast else { break }
      start = end
      partLower = key(at: end)
    }
    return true
  }

  /// Appends an entry for each member at `positions`, or nothing if they don't all fit.
  ///
  /// Returns whether they fit.
  package func appendEntries(
    _ positions: Range<Int>,
    from lower: MemberKey,
    through upper: MemberKey,
    to bytes: inout [UInt8],
    limit: Int
  ) -> Bool {
    let available = limit - bytes.count - DigestRange.maximumSize
    guard available >= positions.count * DigestEntry.minimumSize else { return false }
    let start = bytes.count
    DigestRange(lower: lower, upper: upper, body: .entries(count: positions.count))
      .write(to: &bytes)
    writeDigestEntries(at: positions, to: &bytes, limit: limit)
    guard bytes.count <= limit else {
      bytes.removeLast(bytes.count - start)
      return false
    }
    return true
  }
}
