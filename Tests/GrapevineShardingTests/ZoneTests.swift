import GrapevineSharding
import Testing

struct ZoneTests {
  private static func peers(in zones: [String?]) -> [TestPeer] {
    var peers = TestPeer.numbered(zones.count)
    for index in zones.indices { peers[index].zone = zones[index] }
    return peers
  }

  @Test(arguments: Algorithm.allCases, 0..<8 as Range<UInt64>)
  func `owners are spread evenly, and outlast the loss of another zone`(
    algorithm: Algorithm,
    seed: UInt64
  ) throws {
    var random = TestRandom(seed: seed)
    let names: [String?] = ["a", "b", "c", nil]
    let peers = Self.peers(
      in: ["a", "b"] + (0..<random.below(20)).map { _ in names[random.below(4)] }
    )
    let survivors = peers.filter { $0.zone != "a" }
    let (before, after) = (try algorithm.sharder(peers), try algorithm.sharder(survivors))
    for key in numberedKeys(40) {
      let count = 1 + random.below(survivors.count)
      let owners = try before.spread(key, count)
      #expect(Set(owners.map(\.name)).count == count)
      #expect(try owners[0] == before.owner(of: key, for: .read))
      #expect(try before.spread(key, count + 1).starts(with: owners))
      let most = names.map { zone in owners.count { $0.zone == zone } }.max() ?? 0
      for other in peers where !owners.contains(other) {
        #expect(owners.count { $0.zone == other.zone } >= most - 1)
      }
      let remaining = try after.spread(key, count)
      #expect(remaining.starts(with: owners.filter { $0.zone != "a" }))
    }
  }

  @Test(arguments: Algorithm.allCases)
  func `zones change only the lookups that ask for them`(algorithm: Algorithm) throws {
    let plain = try algorithm.sharder(TestPeer.numbered(6))
    let zoned = try algorithm.sharder(Self.peers(in: ["a", "a", "b", "b", "c", "c"]))
    #expect(plain.fingerprint == zoned.fingerprint)
    for key in numberedKeys(50) {
      #expect(try zoned.names(key, 3) == plain.names(key, 3))
      #expect(try plain.spread(key, 3).map(\.name) == plain.names(key, 3))
      let near = try zoned.owners(of: key, count: 3, for: .read, acrossZones: true, preferring: "b")
      #expect(near[0].zone == "b")
      #expect(try Set(near.map(\.name)) == Set(zoned.spread(key, 3).map(\.name)))
    }
  }

  @Test(arguments: Algorithm.allCases)
  func `a zone that terminates takes no writes`(algorithm: Algorithm) throws {
    var peers = Self.peers(in: ["a", "a", "b", "c"])
    peers[3].state = .terminating
    let (sharder, key) = (try algorithm.sharder(peers), ShardKey("key"))
    #expect(try sharder.spread(key, 3).compactMap(\.zone).sorted() == ["a", "b", "c"])
    #expect(try sharder.spread(key, 3, .readWrite).compactMap(\.zone).sorted() == ["a", "a", "b"])
    #expect(throws: ShardingError.notEnoughNodes(needed: 4, available: 3)) {
      try sharder.spread(key, 4, .readWrite)
    }
    #expect(throws: ShardingError.negativeCount(-1)) { try sharder.spread(key, -1) }
  }

  @Test func `a user's own sharder spreads its owners too`() throws {
    var sharder = ListSharder(peers: Self.peers(in: ["a", "a", "b", "c"]))
    sharder.peers[3].state = .terminating
    #expect(try sharder.spread(ShardKey("key"), 3).map(\.zone) == ["a", "b", "c"])
    #expect(try sharder.spread(ShardKey("key"), 3, .readWrite).map(\.zone) == ["a", "b", "a"])
  }
}

/// A sharder that knows nothing of zones, and gives every key to its first peers.
private struct ListSharder: Sharder {
  var peers: [TestPeer]
  let memorySize: Int = 0
  let fingerprint: UInt64 = 0

  mutating func replacePeers(with peers: some Sequence<TestPeer>) { self.peers = Array(peers) }

  func owner(of key: ShardKey, for operation: ShardOperation) -> TestPeer {
    eligible(for: operation)[0]
  }

  func owners(of key: ShardKey, count: Int, for operation: ShardOperation) -> [TestPeer] {
    Array(eligible(for: operation).prefix(count))
  }

  func forEachOwner(of key: ShardKey, for operation: ShardOperation, _ body: (TestPeer) -> Bool) {
    _ = eligible(for: operation).allSatisfy(body)
  }

  func eligibleCount(for operation: ShardOperation) -> Int { eligible(for: operation).count }

  private func eligible(for operation: ShardOperation) -> [TestPeer] {
    peers.filter { operation == .read || $0.state == .participant }
  }
}

extension Sharder<TestPeer> {
  fileprivate func spread(_ key: ShardKey, _ count: Int, _ operation: ShardOperation = .read) throws
    -> [TestPeer]
  {
    try owners(of: key, count: count, for: operation, acrossZones: true)
  }
}
