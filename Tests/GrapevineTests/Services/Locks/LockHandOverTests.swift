import TestNodes
import TestSupport
import Grapevine
import GrapevineCore
import GrapevineTransport
import Testing

/// Tests lock rings with a placement, on real nodes.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct LockHandOverTests {
  private struct Failure: Error, Equatable {}

  private let keys = (0..<12).map { "shard-\($0)" }

  /// Runs `body` with each node's ring, once every ring knows all the nodes.
  private func withRings(
    _ nodes: [Node],
    evenly keys: [String] = [],
    drain: Duration? = nil,
    stores: [String: any LockStore] = [:],
    opened: [LockRing] = [],
    _ body: ([LockRing]) async throws -> Void
  ) async throws {
    guard let node = nodes.dropFirst(opened.count).first else {
      try await eventually("all know all") {
        opened.allSatisfy { $0.memberIDs.count >= nodes.count }
      }
      return try await body(opened)
    }
    try await node.withLocks(
      prefix: "ring",
      placement: node.attach(HashRing<Peer>(tokensPerNode: 64)),
      evenly: keys,
      drain: drain,
      store: stores[node.id.name]
    ) { ring in
      let opened = opened + [ring]
      try await withRings(nodes, evenly: keys, drain: drain, stores: stores, opened: opened, body)
    }
  }

  /// Runs `body` with a lock that the first of two members holds and the second owns.
  private func withMovedKey(
    drain: Duration? = nil,
    _ body: (OwnershipLock, [LockRing], [Node]) async throws -> Void
  ) async throws {
    let nodes = try await makeCluster("a", "b", "outsider", adjust: stopTimers)
    try await nodes[1].changeShardState(to: .participant, timeout: testTimeout)
    try await withRings([nodes[0]], drain: drain) { first in
      let lock = try await first[0].lock("key")
      try await withRings(Array(nodes[...1]), opened: first) { try await body(lock, $0, nodes) }
    }
  }

  /// Starts work that ignores its cancellation until `mayEnd` is true.
  private func stubbornWork(_ lock: OwnershipLock, until mayEnd: Locked<Bool>) async throws {
    let hasBegun = Locked(false)
    Task {
      try await lock.perform {
        hasBegun.withLock { $0 = true }
        try? await Task.sleep(for: .seconds(3_600))
        try await Task { try await eventually("it may end") { mayEnd.withLock { $0 } } }.value
      }
    }
    try await eventually("it has begun") { hasBegun.withLock { $0 } }
  }

  @Test func `A ring assigns keys to the same owners as its placement, and none to viewers`()
    async throws
  {
    let nodes = try await makeCluster("a", "b", "viewer", adjust: stopTimers)
    let placement = nodes[2].attach(try HashRing<Peer>(tokensPerNode: 64))
    let keys = (0..<200).map { "key-\($0)" }
    try await withRings(nodes) { rings in
      #expect(keys.contains(where: rings[2].owns))
      try await nodes[0].changeShardState(to: .participant, weight: 400, timeout: testTimeout)
      try await nodes[1].changeShardState(to: .participant, timeout: testTimeout)
      let owners = try keys.map { try placement.owner(of: ShardKey($0), for: .readWrite).name }
      for ring in rings { #expect(keys.map { ring.owner(of: $0)?.name } == owners) }
      #expect(Set(owners) == ["a", "b"] && owners.count { $0 == "a" } > 140)
    }
  }

  @Test(arguments: [true, false])
  func `All members agree on owners even if one has different placement settings`(
    hasPlacement: Bool
  ) async throws {
    let nodes = try await makeCluster("a", "b", "other", adjust: stopTimers)
    try await nodes[0].changeShardState(to: .participant, timeout: testTimeout)
    try await withRings(Array(nodes[...1]), evenly: keys) { rings in
      func compare(_ other: LockRing) async throws {
        let all = rings + [other]
        try await eventually("all know all") { all.allSatisfy { $0.memberIDs.count == 3 } }
        let owners = all.map { ring in keys.map { ring.owner(of: $0)?.name } }
        #expect(Set(owners).count == 1 && !all.contains { $0.usesPlacement })
        #expect((Set(owners[0]) == ["a"]) == hasPlacement)
      }
      if hasPlacement {
        try await withRings([nodes[2]], evenly: ["other"]) { try await compare($0[0]) }
      } else {
        try await nodes[2].withLocks(prefix: "ring") { try await compare($0) }
      }
      try await eventually("the placement applies") { rings.allSatisfy(\.usesPlacement) }
    }
  }

  @Test func `A lock moves once the new owner requests it and the old work has ended`() async throws
  {
    try await withMovedKey { lock, rings, nodes in
      func allSee(_ name: String?) -> Bool {
        rings.allSatisfy { $0.holder(of: "key")?.name == name }
          && nodes[2].holder(of: "key", inRing: "ring")?.name == name
      }
      let mayEnd = Locked(false)
      try await stubbornWork(lock, until: mayEnd)
      try await eventually("all know the holder") { allSee("a") }
      #expect(rings[0].owner(of: "key")?.name == "b" && lock.isHeld && !lock.isDraining)

      let next = Task { try await rings[1].lock("key") }
      try await eventually("it is told") { lock.isDraining }
      await #expect(throws: CancellationError.self) { try await lock.perform { Issue.record() } }
      await #expect(throws: NodeError.self) {
        try await rings[1].lock("key", timeout: .milliseconds(200))
      }
      #expect(lock.isHeld)
      mayEnd.withLock { $0 = true }
      #expect(try await next.value.epoch > lock.epoch && !lock.isHeld)
      try await eventually("all know the next holder") { allSee("b") }
      rings[1].unlock("key")
      try await eventually("nobody holds it") { allSee(nil) }
    }
  }

  @Test(arguments: [false, true])
  func `A key moves only after its unlock, whoever else uses the lock`(isShared: Bool) async throws
  {
    try await withMovedKey { lock, rings, _ in
      let shared = Task {
        guard isShared else { return }
        try await rings[0].heldLock(of: "key")?.perform {
          try await Task.sleep(for: .seconds(3_600))
        }
      }
      let next = Task { try await rings[1].lock("key") }
      try await eventually("it is asked for") { lock.isDraining }
      _ = await shared.result
      await #expect(throws: NodeError.self) {
        try await rings[1].lock("key", timeout: .milliseconds(100))
      }
      #expect(lock.isHeld)
      rings[0].unlock("key")
      #expect(try await next.value.epoch > lock.epoch)
    }
  }

  @Test func `Work that outlasts the drain period loses its lock`() async throws {
    try await withMovedKey(drain: .milliseconds(50)) { lock, rings, _ in
      let mayEnd = Locked(false)
      defer { mayEnd.withLock { $0 = true } }
      try await stubbornWork(lock, until: mayEnd)
      _ = try await rings[1].lock("key")
      #expect(throws: CancellationError.self) { try lock.check() }
    }
  }

  @Test(arguments: [true, false])
  func `A holder that is leaving or has no placement releases keys without a request`(leaves: Bool)
    async throws
  {
    let nodes = try await makeCluster("a", "b") { $0.gossip.lockGrace = .milliseconds(100) }
    func move(_ ring: LockRing) async throws {
      for key in keys {
        let lock = try await ring.lock(key)
        Task { await lock.waitUntilLost() }
      }
      try await withRings([nodes[1]]) { _ in
        if leaves { try nodes[0].announceLeaving() }
        try await eventually("it lets go") { ring.heldKeys.count < keys.count }
      }
    }
    if leaves {
      try await withRings([nodes[0]], stores: ["a": OpenStore()]) { try await move($0[0]) }
    } else {
      try await nodes[0].withLocks(prefix: "ring", store: OpenStore()) { try await move($0) }
    }
  }

  @Test func `Scaling from five workers to six and back moves only four of twelve shards`()
    async throws
  {
    let nodes = try await makeCluster("a", "b", "c", "d", "e", "f", adjust: stopTimers)
    let work = Locked((starts: 0, running: Set<String>()))
    let serve: @Sendable (LockRing) async throws -> Void = { [keys] ring in
      try await ring.serve(keys) { lock in
        let isAlone = work.withLock {
          $0.starts += 1
          return $0.running.insert(lock.key).inserted
        }
        #expect(isAlone)
        defer { work.withLock { _ = $0.running.remove(lock.key) } }
        try await Task.sleep(for: .seconds(3_600))
      }
    }
    func starts(until shares: [Int], _ rings: [LockRing]) async throws -> Int {
      try await eventually("the shares are \(shares)") {
        rings.map(\.heldKeys.count).sorted() == shares && work.withLock { $0.running.count == 12 }
          && rings.allSatisfy { ring in
            keys.allSatisfy { ring.holder(of: $0) == ring.owner(of: $0) }
          }
      }
      try await eventually("no former holder still lists a key") {
        nodes.allSatisfy { node in
          let members = node.runtime.inspectEngine { engine, now in
            engine.snapshot(of: LockScope(prefix: "ring"), now: now).members
          }
          return members.compactMap { RingAnnouncement($0.announcement.value)?.locks.count }
            .sorted() == shares
        }
      }
      return work.withLock { $0.starts }
    }
    try await eventually("no node is new") {
      nodes.allSatisfy {
        $0.runtime.inspectEngine { engine, now in engine.canAcquireLocks(now: now) }
      }
    }
    try await withRings(Array(nodes[..<5]), evenly: keys) { five in
      let tasks = five.map { ring in Task { try await serve(ring) } }
      defer { for task in tasks { task.cancel() } }
      #expect(try await starts(until: [2, 2, 2, 3, 3], five) == 12)
      try await withRings(nodes, evenly: keys, opened: five) { six in
        let sixth = Task { try await serve(six[5]) }
        #expect(try await starts(until: [2, 2, 2, 2, 2, 2], six) == 14)
        try nodes[5].announceLeaving()
        try await sixth.value
        #expect(six[5].heldKeys.isEmpty)
      }
      #expect(try await starts(until: [2, 2, 2, 3, 3], five) == 16)
    }
  }

  @Test func `Another member takes over while the owner's store can't grant locks`() async throws {
    let nodes = try await makeCluster("a", "b") { $0.gossip.lockGrace = .milliseconds(100) }
    let store = OpenStore()
    store.works.withLock { $0 = false }
    try await withRings(nodes, stores: ["a": OpenStore(), "b": store]) { rings in
      let key = try #require(keys.first(where: rings[1].owns))
      let owners = Task { try await rings[1].lock(key) }
      let lock = try await rings[0].lock(key)
      #expect(rings[1].heldKeys.isEmpty)
      store.works.withLock { $0 = true }
      await lock.waitUntilLost()
      #expect(try await owners.value.isHeld)
    }
  }

  @Test func `A lock is lost immediately and permanently once its store can't guarantee it`()
    async throws
  {
    let store = OpenStore()
    try await withRings([makeNode("a", stopTimers)], stores: ["a": store]) { rings in
      let lock = try await rings[0].lock("key")
      store.works.withLock { $0 = false }
      await #expect(throws: CancellationError.self) { try await lock.perform { Issue.record() } }
      store.works.withLock { $0 = true }
      #expect(try await rings[0].lock("key") !== lock && !lock.isHeld)
    }
  }

  @Test func `Serving ends on an error, on cancellation or when the node leaves`() async throws {
    let node = try makeNode("a", stopTimers)
    try await withRings([node]) { [keys] rings in
      await #expect(throws: Failure()) {
        try await rings[0].serve(keys) { if $0.key == keys[3] { throw Failure() } }
      }
      #expect(rings[0].heldKeys.isEmpty)
      for leaves in [false, true] {
        let task = Task { try await rings[0].serve(keys) { _ in } }
        try await eventually("it holds all") { rings[0].heldKeys.count == keys.count }
        if leaves {
          try await node.leave()
          try await task.value
        } else {
          task.cancel()
          await #expect(throws: CancellationError.self) { try await task.value }
        }
        #expect(rings[0].heldKeys.isEmpty)
      }
    }
  }

  @Test func `Too many evenly placed keys and a negative drain period are rejected`() async throws {
    let node = try makeNode("a", stopTimers)
    let most = (0..<LockRing.listedKeyLimit).map { "\($0)" }
    try await withRings([node], evenly: most + ["0"]) { #expect($0[0].owns("0")) }
    let tooMany = await #expect(throws: NodeError.self) {
      try await withRings([node], evenly: most + ["one more"]) { _ in }
    }
    #expect(tooMany?.code == .invalidChange && tooMany?.value == "4097 keys")
    let negative = await #expect(throws: NodeError.self) {
      try await withRings([node], drain: .seconds(-1)) { _ in }
    }
    #expect(negative?.code == .invalidChange)
  }
}

/// A store that grants every key immediately.
private struct OpenStore: LockStore {
  let works = Locked(true)

  func acquire(_ key: String, onLoss: @escaping @Sendable () -> Void) -> UInt64 { 1 }
  func release(_ key: String, epoch: UInt64) {}
  func guarantees(_ key: String, epoch: UInt64) -> Bool { canGrant }
  var canGrant: Bool { works.withLock { $0 } }
}
