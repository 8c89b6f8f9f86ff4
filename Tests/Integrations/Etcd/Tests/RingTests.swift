import Grapevine
import GrapevineEtcd
import Synchronization
import Testing

/// The scenarios of pachyderm's lock ring, with the locks in etcd.
@Suite(.serialized, .timeLimit(.minutes(5))) final class RingTests: Sendable {
  private let etcd: Etcd
  private let nodes: [Node]
  private let keys = (0..<9).map { "\($0 % 3 * 100 + $0)" }
  private let rings = Mutex<[Int: LockRing]>([:])

  init() async throws {
    etcd = try await Etcd.single()
    nodes = try ["0", "100", "200"].map { name in
      var configuration = Node.Configuration()
      (configuration.name, configuration.bind, configuration.logSink) = (name, "127.0.0.1:0", nil)
      return try Node(configuration)
    }
    for node in nodes[1...] {
      _ = try await node.join(["\(nodes[0].address)"], timeout: .seconds(120))
    }
  }

  deinit { for node in nodes { node.close() } }

  @Test func `A ring releases its locks whether its body returns or throws`() async throws {
    let store = try await connect(etcd.url)
    try await nodes[0].withLocks(prefix: "ring", store: store) { ring in
      let lock = try await ring.lock("key")
      #expect(ring.heldLock(of: "key") === lock)
      ring.unlock("key")
      ring.unlock("key")
      #expect(try await ring.lock("key").epoch > lock.epoch && !lock.isHeld)
    }
    await #expect(throws: Failure("fail test")) {
      try await nodes[0].withLocks(prefix: "ring", store: store) { ring in
        _ = try await ring.lock("key")
        throw Failure("fail test")
      }
    }
    try await etcd.waitForClaims(0)
    await store.close()
  }

  @Test func `Leadership passes to the next candidate, with a higher epoch`() async throws {
    let (terms, recorder) = AsyncStream.makeStream(of: (name: String, epoch: UInt64).self)
    let candidates = nodes.map { node in
      Task {
        try await node.lead("cron", store: connect(etcd.url)) { lock in
          recorder.yield((node.id.name, lock.epoch))
          try await Task.sleep(for: .seconds(3_600))
        }
      }
    }
    var earlier: UInt64 = 0
    for await (name, epoch) in terms.prefix(3) {
      #expect(epoch > earlier)
      earlier = epoch
      let leader = try #require(nodes.first { $0.id.name == name })
      for await seen in leader.leaders(of: "cron") where seen?.name == name { break }
      try leader.announceLeaving()
    }
    for candidate in candidates { try await candidate.value }
    try await etcd.waitForClaims(0)
  }

  @Test func `A sharded service answers every request while its servers leave`() async throws {
    let epochs = ClusterQuestion<Void, UInt64>("epoch").sharded(into: 8)
    let servers = nodes.map { node in
      Task {
        try await node.serve(epochs, store: connect(etcd.url)) {
          $0.epoch
        } answer: { epoch, _, _ in
          epoch
        }
      }
    }
    var seen: [String: UInt64] = [:]
    for node in nodes[1...] {
      try await eventually("it serves") {
        (0..<8).contains { node.holder(of: "epoch-\($0)", inRing: "epoch")?.isSelf == true }
      }
      async let report = node.leave()
      while node.status == .active {
        for key in keys {
          let epoch = try await nodes[0].ask(epochs, (), key: key, timeout: .seconds(120))
          #expect(seen.updateValue(epoch, forKey: key) ?? 0 <= epoch)
        }
      }
      _ = try await report
    }
    try await nodes[0].leave()
    for server in servers { try await server.value }
    try await etcd.waitForClaims(0)
  }

  @Test func `A member leaves the ring when its withLocks scope ends`() async throws {
    try await nodes[0].withLocks(prefix: "ring", store: connect(etcd.url)) { ring in
      try await nodes[1].withLocks(prefix: "ring", store: connect(etcd.url)) { _ in
        try await eventually("there are two") { ring.memberIDs.count == 2 }
      }
      try await eventually("one is left") { ring.memberIDs.count == 1 }
    }
  }

  @Test func `Nine locks are redistributed as workers join and leave`() async throws {
    var workers = [work(0), work(1)]
    defer { for worker in workers { worker.cancel() } }
    try await waitForShares([3, 6, 0])
    workers.append(work(2))
    try await waitForShares([3, 3, 3])
    workers[1].cancel()
    try await waitForShares([6, 0, 3])
    try await etcd.waitForClaims(9)
  }

  private func work(_ index: Int) -> Task<Void, any Error> {
    Task {
      let (sharder, store) = (NumberSharder(keys: keys), try await connect(etcd.url))
      try await nodes[index].withLocks(prefix: "ring", sharder: sharder, store: store) { ring in
        rings.withLock { $0[index] = ring }
        try await withThrowingDiscardingTaskGroup { group in
          for key in keys {
            group.addTask { while true { try await ring.lock(key).waitUntilLost() } }
          }
        }
      }
    }
  }

  private var shares: [Int] {
    let rings = rings.withLock { $0 }
    return nodes.indices.map { rings[$0]?.heldKeys.count ?? 0 }
  }

  private func waitForShares(_ expected: [Int]) async throws {
    try await eventually("the shares \(shares) are \(expected)") { shares == expected }
  }
}

/// Gives a key to the last member whose name, as a number, is not above the key.
private struct NumberSharder: Sharder {
  let keys: [String]
  var peers: [Peer] = []
  let fingerprint: UInt64 = 0
  let memorySize = 0

  func eligibleCount(for operation: ShardOperation) -> Int { peers.count }

  mutating func replacePeers(with peers: some Sequence<Peer>) {
    self.peers = peers.filter { $0.state == .participant }.sorted { $0.name < $1.name }
  }

  func owner(of key: ShardKey, for operation: ShardOperation) throws(ShardingError) -> Peer {
    guard let last = peers.last else { throw .notEnoughNodes(needed: 1, available: 0) }
    let number = keys.first { ShardKey("ring/" + $0) == key }.flatMap { Int($0) } ?? 0
    return peers.last { Int($0.name) ?? 0 <= number } ?? last
  }

  func owners(of key: ShardKey, count: Int, for operation: ShardOperation) throws(ShardingError)
    -> [Peer]
  {
    [try owner(of: key, for: operation)]
  }

  func forEachOwner(of key: ShardKey, for operation: ShardOperation, _ body: (Peer) -> Bool) {
    if let owner = try? owner(of: key, for: operation) { _ = body(owner) }
  }
}
