import GrapevineHashing

/// The lookup table for ``Multiprobe``, with one token per peer.
@usableFromInline
struct MultiprobeTable: PlacementTable {
  private let tokens: TokenTable

  static let probeCount = 21

  @usableFromInline
  init(_ roster: Roster, _ settings: Void) {
    tokens = TokenTable(
      unsorted: roster.hashes,
      owners: roster.entries.indices.map { UInt32(truncatingIfNeeded: $0) }
    )
  }

  @usableFromInline
  static func shares(ofWeights weights: [Int], _ settings: Void) -> [Int] {
    weights.map { _ in 1 }
  }

  @usableFromInline
  var memorySize: Int { tokens.memorySize }

  @usableFromInline
  func owner(of key: UInt64) -> Int { Int(tokens.owners[tokenIndex(of: key)]) }

  @usableFromInline
  func forEachOwner(of key: UInt64, _ body: (Int) -> Bool) {
    var index = tokenIndex(of: key)
    for _ in 0..<tokens.count {
      guard body(Int(tokens.owners[index])) else { return }
      index = index + 1 < tokens.count ? index + 1 : 0
    }
  }

  /// Orders the peers by their distance from the nearest probe.
  ///
  /// ``forEachOwner(of:_:)`` continues from the first owner's token, so all change with that owner.
  @usableFromInline
  func forEachStableOwner(of key: UInt64, _ body: (Int) -> Bool) {
    // Two cursors move away from each probe, one in each direction.
    var cursors: [(probe: UInt64, index: Int, step: Int)] = []
    cursors.reserveCapacity(2 * Self.probeCount)
    var probe = Self.secondKey(of: key)
    let step = Self.secondKey(of: probe)
    for _ in 0..<Self.probeCount {
      let above = tokens.firstIndex(from: probe)
      if above > 0 { cursors.append((probe, above - 1, -1)) }
      if above < tokens.count { cursors.append((probe, above, 1)) }
      probe = probe &+ step
    }
    func distance(_ cursor: Int) -> UInt64 {
      Self.distance(tokens.tokens[cursors[cursor].index], cursors[cursor].probe)
    }
    var seen = SeenOwners(of: tokens.count)
    while seen.count < tokens.count,
      let nearest = cursors.indices.min(by: { distance($0) < distance($1) })
    {
      let owner = Int(tokens.owners[cursors[nearest].index])
      if seen.insert(owner), !body(owner) { return }
      cursors[nearest].index += cursors[nearest].step
      if !(0..<tokens.count).contains(cursors[nearest].index) { cursors.remove(at: nearest) }
    }
  }

  private func tokenIndex(of key: UInt64) -> Int {
    var probe = Self.secondKey(of: key)
    let step = Self.secondKey(of: probe)
    var nearest = 0
    var minDistance = UInt64.max
    for _ in 0..<Self.probeCount {
      let index = nearestToken(to: probe)
      let distance = Self.distance(tokens.tokens[index], probe)
      if distance < minDistance { (nearest, minDistance) = (index, distance) }
      probe = probe &+ step
    }
    return nearest
  }

  /// Returns the index of the nearer of the two tokens around `probe`; distances don't wrap around.
  private func nearestToken(to probe: UInt64) -> Int {
    let found = tokens.firstIndex(from: probe)
    let below = found > 0 ? found - 1 : tokens.count - 1
    let above = found < tokens.count ? found : 0
    let isBelow =
      Self.distance(tokens.tokens[below], probe) <= Self.distance(tokens.tokens[above], probe)
    return isBelow ? below : above
  }

  private static func distance(_ first: UInt64, _ second: UInt64) -> UInt64 {
    first < second ? second - first : first - second
  }

  /// Hashes the key's lowercase hexadecimal representation, without leading zeros.
  static func secondKey(of key: UInt64) -> UInt64 {
    let count = max(1, 16 - key.leadingZeroBitCount / 4)
    // Shift the first significant digit into the top four bits.
    let digits = key << UInt64(64 - 4 * count)
    return XXH64.hash(hexDigits(digits >> 32), hexDigits(digits & 0xFFFF_FFFF), count: count)
  }

  /// Converts 32 bits to eight ASCII hex digits, with the most significant digit in the lowest
  /// byte.
  private static func hexDigits(_ digits: UInt64) -> UInt64 {
    var bytes = (digits | digits << 16) & 0x0000_FFFF_0000_FFFF
    bytes = (bytes | bytes << 8) & 0x00FF_00FF_00FF_00FF
    bytes = (bytes | bytes << 4) & 0x0F0F_0F0F_0F0F_0F0F
    let letters = (bytes + 0x0606_0606_0606_0606) >> 4 & 0x0101_0101_0101_0101
    return (bytes + 0x3030_3030_3030_3030 + letters * 39).byteSwapped
  }
}
