import GrapevineSharding
import Testing

/// Tests the fingerprint, which two nodes compare to confirm that they place keys identically.
struct FingerprintTests {
  @Test(arguments: Algorithm.allCases)
  func `the fingerprint changes with the peers' names, states and weights`(algorithm: Algorithm)
    throws
  {
    let peers = [TestPeer("a"), TestPeer("b"), TestPeer("c")]
    var others: [[TestPeer]] = [
      [], [peers[0]], [peers[0], peers[1]], peers + [TestPeer("d")],
      [TestPeer("a"), TestPeer("b"), TestPeer("c", .terminating)],
      [TestPeer("a"), TestPeer("b", .terminating), TestPeer("c")],
      [TestPeer("a"), TestPeer("bc"), TestPeer("")], [TestPeer("a"), TestPeer("b"), TestPeer("C")],
    ]
    if algorithm != .multiprobe {
      others.append([TestPeer("a"), TestPeer("b"), TestPeer("c", weight: 200)])
      others.append([TestPeer("a"), TestPeer("b", weight: 200), TestPeer("c")])
    }
    let fingerprints = try ([peers] + others).map { try algorithm.sharder($0).fingerprint }
    #expect(Set(fingerprints).count == fingerprints.count)
  }

  @Test(arguments: Algorithm.allCases)
  func `the fingerprint ignores viewers and the order of peers`(algorithm: Algorithm) throws {
    let peers = TestPeer.numbered(20)
    let expected = try algorithm.sharder(peers).fingerprint
    var random = TestRandom(seed: 11)
    let others = random.shuffled(peers + [TestPeer("viewing", .viewer)])
    #expect(try algorithm.sharder(others).fingerprint == expected)
  }

  @Test func `the fingerprint differs between algorithms and between token counts`() throws {
    for peers in [[], TestPeer.numbered(5)] {
      let fingerprints = try Algorithm.allCases.map { try $0.sharder(peers).fingerprint }
      #expect(Set(fingerprints).count == 4)
    }
  }

  @Test func `the fingerprint is the same in every process and on every machine`() throws {
    let peers = [TestPeer("node-a"), TestPeer("node-b", weight: 50), TestPeer("node-c")]
    let fingerprints = try Algorithm.allCases.map { try $0.sharder(peers).fingerprint }
    #expect(
      fingerprints == [
        17_909_449_751_379_320_442, 14_462_068_585_983_929_435, 5_977_648_813_235_145_760,
        7_714_375_309_992_793_022,
      ]
    )
  }
}
