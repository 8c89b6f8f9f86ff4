/// The set of owners visited while walking the ring.
///
/// The first 16 owners are stored inline and searched linearly. A larger set uses one flag per
/// peer.
struct SeenOwners {
  private(set) var count = 0
  private var inlineOwners = InlineArray<16, Int>(repeating: -1)
  private var isSeen: [Bool] = []
  private let peerCount: Int

  init(of peerCount: Int) {
    self.peerCount = peerCount
  }

  /// Inserts an owner; returns false if it was already in the set.
  mutating func insert(_ owner: Int) -> Bool {
    if isSeen.isEmpty {
      for index in 0..<count where inlineOwners[index] == owner { return false }
      guard count == inlineOwners.count else {
        inlineOwners[count] = owner
        count += 1
        return true
      }
      isSeen = [Bool](repeating: false, count: peerCount)
      for index in inlineOwners.indices { isSeen[inlineOwners[index]] = true }
    }
    guard !isSeen[owner] else { return false }
    isSeen[owner] = true
    count += 1
    return true
  }
}
