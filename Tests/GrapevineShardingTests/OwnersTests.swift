import TestSupport
import GrapevineSharding
import Testing

/// Properties that all sharding algorithms share.
struct OwnersTests {
  @Test(.slow, arguments: [Algorithm.ring256, .ring512, .rendezvous])
  func `the second owner is promoted when the first is removed`(algorithm: Algorithm) throws {
    let peers = TestPeer.numbered(12)
    let all = try algorithm.sharder(peers)
    for key in numberedKeys(200) {
      let owners = try all.names(key, 3)
      let without = try algorithm.sharder(peers.filter { $0.name != owners[0] })
      #expect(try without.name(key) == owners[1])
    }
  }

  /// The nearest token to the key's other probes can belong to any peer.
  @Test func `multiprobe only sometimes promotes the second owner when the first is removed`()
    throws
  {
    let peers = TestPeer.numbered(3)
    let all = try Algorithm.multiprobe.sharder(peers)
    var promotions = 0
    for key in numberedKeys(500) {
      let owners = try all.names(key, 3)
      let without = try Algorithm.multiprobe.sharder(peers.filter { $0.name != owners[0] })
      if try without.name(key) == owners[1] { promotions += 1 }
    }
    #expect(promotions > 0 && promotions < 500, "\(promotions)")
  }

  @Test(.slow, arguments: Algorithm.allCases)
  func `the third owner becomes second when the second is removed`(algorithm: Algorithm) throws {
    let peers = TestPeer.numbered(12)
    let all = try algorithm.sharder(peers)
    for key in numberedKeys(200) {
      let owners = try all.names(key, 3)
      let without = try algorithm.sharder(peers.filter { $0.name != owners[1] })
      #expect(try without.names(key, 2) == [owners[0], owners[2]])
    }
  }

  @Test(arguments: Algorithm.allCases, [1, 2, 15, 16, 17, 18, 40])
  func `the full owner list has every peer once, and shorter lists are prefixes of it`(
    algorithm: Algorithm,
    count: Int
  ) throws {
    let peers = TestPeer.numbered(count)
    let sharder = try algorithm.sharder(peers)
    for key in numberedKeys(20) {
      let all = try sharder.names(key, count)
      #expect(all.sorted() == peers.map(\.name).sorted())
      for fewer in 0...count { #expect(try sharder.names(key, fewer) == Array(all[..<fewer])) }
      var visited: [String] = []
      sharder.forEachOwner(of: key, for: .read) { peer in
        visited.append(peer.name)
        return true
      }
      #expect(visited == all)
    }
  }

  @Test(.slow, arguments: Algorithm.allCases)
  func `ten nodes share 100,000 keys evenly, within 25 percent`(
    algorithm: Algorithm
  ) throws {
    let sharder = try algorithm.sharder(TestPeer.numbered(10))
    var counts: [String: Int] = [:]
    for key in numberedKeys(100_000) { counts[try sharder.name(key), default: 0] += 1 }
    #expect(counts.count == 10)
    for (name, count) in counts { #expect(7_500...12_500 ~= count, "\(name) has \(count)") }
  }

  @Test(arguments: Algorithm.allCases)
  func `viewers own no keys, and terminating peers own keys only for reads`(
    algorithm: Algorithm
  ) throws {
    let states: [PeerState] = [.participant, .viewer, .terminating]
    let peers = TestPeer.numbered(30).enumerated().map { index, peer in
      TestPeer(peer.name, states[index % 3])
    }
    let sharder = try algorithm.sharder(peers)
    #expect(sharder.peers.count == 20)
    #expect(sharder.eligibleCount(for: .read) == 20)
    #expect(sharder.eligibleCount(for: .readWrite) == 10)
    let readers = try algorithm.sharder(
      peers.filter { $0.state != .viewer }.map { TestPeer($0.name) }
    )
    let writers = try algorithm.sharder(peers.filter { $0.state == .participant })
    for key in numberedKeys(100) {
      #expect(try sharder.names(key, 20, for: .read) == readers.names(key, 20))
      #expect(try sharder.names(key, 10, for: .readWrite) == writers.names(key, 10))
      #expect(try sharder.name(key, for: .read) == readers.name(key))
      #expect(try sharder.name(key, for: .readWrite) == writers.name(key))
    }
  }

  @Test(arguments: Algorithm.allCases)
  func `asking for too many owners or a negative count throws a descriptive error`(
    algorithm: Algorithm
  ) throws {
    let key = ShardKey("some-key")
    let none = try algorithm.sharder()
    #expect(try none.names(key, 0) == [])
    #expect(throws: ShardingError.notEnoughNodes(needed: 1, available: 0)) {
      try none.name(key)
    }
    let error = #expect(throws: ShardingError.self) { try none.names(key, 1) }
    #expect(error?.description.hasPrefix("no member is a participant") == true)
    none.forEachOwner(of: key, for: .read) { _ in
      Issue.record("nobody owns it")
      return true
    }
    let some = try algorithm.sharder(
      TestPeer.numbered(3) + [TestPeer("leaving", .terminating), TestPeer("viewing", .viewer)]
    )
    #expect(try some.names(key, 3).count == 3)
    let tooFew = #expect(throws: ShardingError.self) { try some.names(key, 4) }
    #expect(tooFew == .notEnoughNodes(needed: 4, available: 3))
    #expect(
      tooFew?.description == "not enough nodes: need at least 4, have 3; viewers don't count"
    )
    #expect(try some.names(key, 4, for: .read).count == 4)
    let tooMany = #expect(throws: ShardingError.self) { try some.names(key, .max, for: .read) }
    #expect(tooMany == .notEnoughNodes(needed: .max, available: 4))
    let negative = #expect(throws: ShardingError.self) { try some.names(key, -1) }
    #expect(negative == .negativeCount(-1))
    #expect(negative?.description == "-1 owners were asked for: the number can't be negative")
    #expect(throws: ShardingError.negativeCount(.min)) { try none.names(key, .min) }
  }

  @Test func `a ring accepts only token counts from 1 to its limit`() throws {
    let limit = HashRing<TestPeer>.tokenLimit
    for count in [1, 2, limit] {
      var ring = try HashRing<TestPeer>(tokensPerNode: count)
      #expect(ring.tokensPerNode == count)
      ring.replacePeers(with: TestPeer.numbered(2))
      #expect(try ring.owners(of: ShardKey(""), count: 2, for: .read).count == 2)
    }
    for count in [.min, -1, 0, limit + 1, .max] {
      let error = #expect(throws: ShardingError.self) {
        try HashRing<TestPeer>(tokensPerNode: count)
      }
      #expect(error?.description == "\(count) tokens per node: must be 1 to 65536")
    }
  }

  @Test(arguments: Algorithm.allCases)
  func `the order in which peers are given does not matter`(algorithm: Algorithm) throws {
    let peers = TestPeer.numbered(40).enumerated().map { index, peer in
      TestPeer(peer.name, index % 7 == 0 ? .terminating : .participant, weight: 50 + index)
    }
    let first = try algorithm.sharder(peers)
    for seed in 1...5 as ClosedRange<UInt64> {
      var random = TestRandom(seed: seed)
      let other = try algorithm.sharder(random.shuffled(peers))
      #expect(other.peers == first.peers)
      #expect(other.fingerprint == first.fingerprint)
      for key in numberedKeys(50) {
        #expect(try other.names(key, 20) == first.names(key, 20))
      }
    }
    #expect(first.peers.map(\.name) == peers.map(\.name).sorted())
  }

  @Test(arguments: Algorithm.allCases)
  func `the first of several peers with the same name wins`(algorithm: Algorithm) throws {
    let peers = TestPeer.numbered(5)
    let more = peers + [TestPeer("node-3", .terminating), TestPeer("node-1", weight: 900)]
    let sharder = try algorithm.sharder(more)
    #expect(sharder.peers == peers)
    #expect(try sharder.fingerprint == algorithm.sharder(peers).fingerprint)
    // The first peer wins even if it is a viewer.
    let hidden = try algorithm.sharder([TestPeer("node-3", .viewer)] + peers)
    #expect(hidden.peers.map(\.name) == ["node-0", "node-1", "node-2", "node-4"])
  }

  @Test(arguments: Algorithm.allCases)
  func `canonically equivalent names with different bytes are different peers`(
    algorithm: Algorithm
  ) throws {
    let (composed, decomposed) = ("\u{E9}", "e\u{301}")
    #expect(composed == decomposed)
    let sharder = try algorithm.sharder([TestPeer(composed), TestPeer(decomposed)])
    #expect(sharder.peers.map { Array($0.name.utf8) } == [[0x65, 0xCC, 0x81], [0xC3, 0xA9]])
    let owners = try numberedKeys(100).map { Array(try sharder.name($0).utf8) }
    #expect(Set(owners).count == 2)
  }

  @Test(arguments: Algorithm.allCases)
  func `a copy is unaffected by changes to the original`(algorithm: Algorithm) throws {
    var sharder = try algorithm.sharder(TestPeer.numbered(10))
    let copy = sharder
    let before = try numberedKeys(50).map { try copy.name($0) }
    sharder.replacePeers(with: [TestPeer("another")])
    #expect(try numberedKeys(50).map { try copy.name($0) } == before)
    #expect(try sharder.names(ShardKey(""), 1) == ["another"])
    sharder.replacePeers(with: [])
    #expect(sharder.peers.isEmpty)
  }

  @Test func `a lookup of one owner allocates nothing`() throws {
    let peers = TestPeer.numbered(1_000)
    var ring = try HashRing<TestPeer>(tokensPerNode: 256)
    var rendezvous = Rendezvous<TestPeer>()
    var weighted = Rendezvous<TestPeer>()
    var multiprobe = Multiprobe<TestPeer>()
    ring.replacePeers(with: peers)
    rendezvous.replacePeers(with: peers)
    weighted.replacePeers(with: peers + [TestPeer("heavy", weight: 300)])
    multiprobe.replacePeers(with: peers)
    try expectNoAllocation(ring)
    try expectNoAllocation(rendezvous)
    try expectNoAllocation(weighted)
    try expectNoAllocation(multiprobe)
  }

  private func expectNoAllocation(_ sharder: some Sharder<TestPeer>) throws {
    for operation in ShardOperation.allCases {
      // Warm up, so that one-time initialization isn't counted.
      var key = ShardKey("")
      _ = try sharder.owner(of: key, for: operation)
      let (_, size) = try Allocations.count {
        // Use `while`, because a `for` loop allocates in debug builds.
        while key.rawValue >> 60 != 0 {
          _ = try sharder.owner(of: key, for: operation)
          key = ShardKey(rawValue: key.rawValue &* 0x9E37_79B9_7F4A_7C15)
        }
      }
      #expect(size == 0, "\(type(of: sharder))")
    }
  }
}
