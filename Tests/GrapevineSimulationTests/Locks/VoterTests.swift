import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport
import Testing

/// Tests default locks, whose voters follow the membership; the simulator checks each grant.
@Suite(.computing) struct VoterTests {
  @Test(arguments: [(2, [0]), (3, [0]), (3, [0, 1]), (5, [0, 1, 2, 3])])
  func `a lock moves at once when processes are killed`(count: Int, killed: [Int]) throws {
    let ring = try SimulatedRing(count: count)
    try ring.claim(at: 0)
    for node in killed { ring.simulation.crash(node, .process) }
    try ring.claim(at: count - 1, for: killed.count == 1 ? 0.02 : 1.5)
    #expect(ring.holders == [count - 1])
    try ring.run(10)
    #expect(
      ring.holders == [count - 1]
        && ring.voters(at: count - 1).map(\.count) == [count - killed.count]
    )
  }

  @Test func `a holder that is cut off stops before the others go on`() throws {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 0)
    ring.simulation.isolate([0])
    try ring.claim(at: 1, for: 2)
    #expect(ring.holders == [])
    try ring.claim(at: 0, for: 2)
    #expect(ring.holders == [1])
    try ring.run(100)
    #expect(ring.status(at: 0).obstacle == .missingVoters(["node-1", "node-2"]))
    ring.simulation.healAll()
    try ring.run(30)
    #expect(ring.holders == [1] && ring.voters(at: 0).map(\.count) == [3])
  }

  @Test(arguments: [0, 1]) func `only the first voter of a pair goes on alone`(place: Int) throws {
    let ring = try SimulatedRing(count: 2)
    let survivor = ring.voters(at: 0)[0][place]
    ring.simulation.crash(1 - survivor)
    try ring.claim(at: survivor, for: 30)
    #expect(ring.holders == (place == 0 ? [survivor] : []))
  }

  @Test func `the last of three leads after one host is cut off, and then the holder is killed`()
    throws
  {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 0)
    ring.simulation.isolate([2])
    try ring.run(8)
    ring.simulation.crash(0, .process)
    try ring.claim(at: 1, for: 2)
    #expect(ring.holders == [1])
  }

  @Test func `a dead host outside the ring doesn't delay a claim`() throws {
    let ring = try SimulatedRing(count: 3)
    let agent = try ring.add(seeds: [0], isAgent: true)
    try ring.run(1)
    ring.simulation.crash(agent)
    try ring.claim(at: 0, for: 0.02)
    #expect(ring.holders == [0])
  }

  @Test func `two of four voters go on if the first has left, and one is cut off`() throws {
    let ring = try SimulatedRing(count: 4)
    let voters = ring.voters(at: 0)[0]
    try ring.claim(at: voters[3])
    ring.simulation.leave(voters[0])
    try ring.run(0.1)
    ring.simulation.isolate([voters[1]])
    try ring.run(20)
    #expect(ring.holders == [voters[3]])
  }

  @Test(arguments: [2, 3]) func `a pair gets one warning`(count: Int) throws {
    let ring = try SimulatedRing(count: count)
    try ring.run(30)
    let warnings = ring.simulation.events(of: 0).count {
      if case .detail(.pair) = $0.event { true } else { false }
    }
    #expect(warnings == (count == 2 ? 1 : 0))
  }

  @Test(arguments: [[0, 1], [0, 3, 6, 9]])
  func `ten members outlive two hosts, or one of three zones`(places: [Int]) throws {
    let hasZones = places.count > 2
    let ring = try SimulatedRing(count: 10) { $1.zone = hasZones ? "zone-\($0 % 3)" : nil }
    let dead = hasZones ? places : places.map { ring.voters(at: 0)[0][$0] }
    let survivor = try #require((0..<10).first { !dead.contains($0) })
    try ring.claim(at: dead[0])
    for node in dead { ring.simulation.crash(node) }
    try ring.claim(at: survivor, for: 5)
    #expect(ring.holders == [survivor])
  }

  @Test func `a holder keeps its lock while all other members are replaced, and then leave`() throws
  {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 0)
    let epoch = ring.epoch(at: 0)
    for old in 1...8 {
      if old <= 6 { try ring.add(seeds: [0]) }
      try ring.run(0.7)
      ring.simulation.leave(old)
    }
    try ring.run(10)
    #expect(ring.epoch(at: 0) == epoch && ring.voters(at: 0) == [[0]])
  }

  @Test(.slow, arguments: [1, 2], [0.1, 0.3, 0.5, 0.9])
  func `a holder keeps its lock while newcomers crash in their first second`(
    count: Int,
    lifetime: Double
  ) throws {
    let ring = try SimulatedRing(count: count)
    try ring.claim(at: 0)
    let epoch = ring.epoch(at: 0)
    for _ in 0..<12 {
      let newcomers = try (0..<3).map { _ in try ring.add(seeds: [0]) }
      try ring.run(lifetime)
      for node in newcomers { ring.simulation.crash(node, .process) }
    }
    try ring.run(20)
    #expect(ring.epoch(at: 0) == epoch)
  }

  @Test func `a member in a crash loop doesn't hold up a claim`() throws {
    let ring = try SimulatedRing(count: 2)
    let looper = try ring.add(seeds: [0])
    for generation in 3_000..<3_004 as Range<UInt64> {
      try ring.run(0.3)
      ring.simulation.crash(looper, .process)
      try ring.claim(at: 0)
      #expect(ring.holders == [0])
      ring.release(at: 0)
      try ring.restart(looper, seeds: [0], generation: generation)
    }
  }

  @Test func `claims stay quick while voters keep coming and being killed`() throws {
    let ring = try SimulatedRing(count: 2)
    for node in 2..<30 {
      try ring.add(seeds: [0])
      try ring.run(0.3)
      if node >= 8 { ring.simulation.crash(node - 6, .process) }
      try ring.claim(at: 0, for: 0.2)
      #expect(ring.holders == [0])
      ring.release(at: 0)
    }
  }

  @Test func `a holder keeps its lock while unseen exits are followed by new processes`() throws {
    let ring = try SimulatedRing(count: 3) { $1.fastDetection = false }
    try ring.claim(at: 0)
    let epoch = ring.epoch(at: 0)
    for old in 1...2 {
      ring.simulation.crash(old, .process)
      let new = ring.simulation.add(name: "new-\(old)", at: ring.simulation.endpoint(of: old))
      ring.simulation.join(new, to: 0)
      try ring.run(3)
    }
    try ring.run(10)
    #expect(ring.epoch(at: 0) == epoch)
  }

  @Test(.slow, arguments: [(25, 1), (0, 300), (10, 300)])
  func `a holder keeps its lock on a bad network`(loss: UInt64, trip: Int) throws {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 0)
    let epoch = ring.epoch(at: 0)
    ring.simulation.conditions.loss = .percent(loss)
    ring.simulation.conditions.latency = .fixed(.milliseconds(trip))
    try ring.run(120)
    #expect(ring.epoch(at: 0) == epoch)
  }

  @Test func `a holder keeps its lock while all processes starve`() throws {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 0)
    let epoch = ring.epoch(at: 0)
    for step in 0..<40 {
      let paused = step.isMultiple(of: 2) ? [0] : [1, 2]
      for node in paused { ring.simulation.pause(node) }
      try ring.run(0.9)
      for node in paused { ring.simulation.resume(node) }
      try ring.run(0.05)
    }
    #expect(ring.epoch(at: 0) == epoch)
  }

  @Test(arguments: [(1, 2, 60, true), (3, 10, 4, true), (3, 10, 6, false), (3, 2, 2, false)])
  func `a lock outlasts a pause if its holder is alone, or has the grace`(
    count: Int,
    grace: Int,
    pause: Double,
    keeps: Bool
  ) throws {
    let ring = try SimulatedRing(count: count) { $1.suspicionGrace = grace }
    try ring.claim(at: 0)
    ring.simulation.pause(0)
    try ring.run(pause)
    ring.simulation.resume(0)
    try ring.run(1)
    #expect(ring.holders == (keeps ? [0] : []))
  }

  @Test(arguments: [true, false])
  func `a lost lock is blocked until its work or its drain period ends`(workEnds: Bool) throws {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 0)
    ring.simulation.pause(0)
    try ring.run(2)
    ring.simulation.resume(0)
    try ring.claim(at: 1, for: 4)
    #expect(ring.holders == [])
    if workEnds { ring.simulation.mutate(0) { $0.endWork(under: SimulatedRing.lock, now: $1) } }
    try ring.run(workEnds ? 0.6 : 6.6)
    #expect(ring.holders == [1])
  }

  @Test func `epochs rise after all who knew a fast clock have gone`() throws {
    let ring = try SimulatedRing(count: 1)
    let fast = try ring.add(seeds: [0], generation: 3_600_000)
    try ring.claim(at: fast, for: 5)
    let epoch = try #require(ring.epoch(at: fast))
    ring.simulation.leave(fast)
    let last = try ring.add(seeds: [0])
    try ring.run(10)
    ring.simulation.leave(0)
    try ring.claim(at: last, for: 1)
    #expect(ring.epoch(at: last) ?? 0 > epoch)
  }

  @Test(.slow) func `a node that was cut off doesn't count out voters that have been replaced`()
    throws
  {
    let ring = try SimulatedRing(count: 12)
    let voters = ring.voters(at: 0)[0]
    let others = (0..<12).filter { !voters.contains($0) }
    ring.simulation.partition([voters[0]], from: others)
    let cut = ring.simulation.partition([voters[0]], from: Array(voters.dropFirst()))
    try ring.claim(at: others[0], for: 60)
    for node in voters.dropFirst() {
      ring.simulation.crash(node, .process)
      try ring.run(5)
    }
    ring.simulation.heal(cut)
    ring.simulation.partition(voters, from: others)
    for node in voters.dropFirst() { try ring.restart(node, seeds: [voters[0]]) }
    try ring.claim(at: voters[0], for: 20)
    #expect(ring.holders == [others[0]])
  }

  /// The claimant has either told the holder "free", or has seen it on the killed voter's list.
  @Test(arguments: [true, false])
  func `a claim waits for a holder that only a killed voter has listed`(wasAsked: Bool) throws {
    let ring = try SimulatedRing(count: 0)
    for node in 0...1 { try ring.add(seeds: node == 0 ? [] : [0], isAgent: true) }
    let (early, late) = (try ring.addVisitor(seeds: [0]), try ring.addVisitor(seeds: [0]))
    let (holder, claimant) = (try ring.addVisitor(seeds: [0]), wasAsked ? early : late)
    try ring.enter(early)
    try ring.run(10)
    let voters = ring.voters(at: early)[0]
    ring.simulation.partition([holder], from: [voters[1]])
    let term = ring.leaseTerm(at: early)
    while ring.leaseTerm(at: early) == term { try ring.run(0.01) }
    // The claimant sees no announcement of the holder in its own ring.
    let other = LockScope(prefix: "other")
    try ring.enter(holder, other)
    ring.simulation.mutate(holder) { $0.claimLock(SimulatedRing.lock, in: other.id, now: $1) }
    try ring.run(0.1)
    #expect(ring.holders == [holder])
    try ring.enter(late)
    try ring.run(0.1)
    ring.simulation.isolate([holder])
    ring.simulation.crash(voters[0], .process)
    try ring.claim(at: claimant, for: 6)
    #expect(ring.holders == [claimant])
  }

  @Test func `a holder needs the new voters as soon as they are chosen`() throws {
    let ring = try SimulatedRing(count: 1)
    try ring.claim(at: 0)
    for _ in 0..<2 { try ring.add(seeds: [0]) }
    for _ in 0..<300 where ring.voters(at: 0).last?.count != 3 { try ring.run(0.01) }
    ring.simulation.isolate([0])
    try ring.run(2.1)
    #expect(ring.voters(at: 0)[0] == [0] && ring.holders == [])
  }

  @Test func `a holder that reaches only the old voters stops before the new ones go on`() throws {
    let ring = try SimulatedRing(count: 1)
    let holder = try ring.addVisitor(seeds: [0])
    try ring.enter(holder)
    try ring.claim(at: holder, for: 3)
    #expect(ring.holders == [holder])
    let new = [try ring.add(seeds: [0]), try ring.add(seeds: [0])]
    ring.simulation.partition([holder], from: new)
    for _ in 0..<1_000 where ring.voters(at: new[0]).map(\.count) != [3] { try ring.run(0.01) }
    ring.simulation.isolate([0, holder])
    try ring.claim(at: new[0], for: 10)
    #expect(ring.holders == [new[0]])
  }

  @Test func `a voter that has left is dropped in time, although more keep leaving`() throws {
    let ring = try SimulatedRing(count: 5)
    for old in 0..<4 {
      ring.simulation.leave(old)
      try ring.run(1.1)
    }
    #expect(!ring.voters(at: 4).joined().contains(0))
  }

  @Test func `a newcomer keeps its lease while the old voters leave, and the last one waits`()
    throws
  {
    let ring = try SimulatedRing(count: 3)
    ring.simulation.leave(0)
    try ring.run(0.6)
    ring.simulation.crash(0, .process)
    try ring.restart(0, seeds: [1, 2])
    try ring.run(0.1)
    let start = try #require(ring.leaseTerm(at: 0)).lowerBound
    ring.simulation.leave(1)
    try ring.simulation.mutate(2) { try $0.beginLeaving(now: $1) }
    var isLast: Bool { ring.simulation.read(2) { engine, _ in engine.isNeededAsVoter } }
    try ring.claim(at: 0, for: 2)
    #expect(isLast && ring.holders == [0])
    try ring.run(3)
    #expect(!isLast)
    ring.simulation.leave(2)
    try ring.run(5)
    #expect(ring.holders == [0] && ring.leaseTerm(at: 0)?.lowerBound == start)
  }

  @Test func `a voter that leaves just after a host has died waits until both are replaced`() throws
  {
    let ring = try SimulatedRing(count: 3)
    try ring.claim(at: 0)
    let epoch = ring.epoch(at: 0)
    ring.simulation.crash(1)
    try ring.run(1.1)
    try ring.simulation.mutate(2) { try $0.beginLeaving(now: $1) }
    for _ in 0..<100 where ring.simulation.read(2, { engine, _ in engine.isNeededAsVoter }) {
      try ring.run(0.1)
    }
    ring.simulation.leave(2)
    try ring.run(10)
    #expect(ring.epoch(at: 0) == epoch)
  }

  @Test(arguments: [true, false])
  func `voters that leave don't prolong the wait for a dead holder`(isHolderDead: Bool) throws {
    let ring = try SimulatedRing(count: 7)
    try ring.run(10)
    let voters = try #require(ring.voters(at: 0).last)
    let others = ring.simulation.nodeIndices.filter { !voters.contains($0) }
    try ring.claim(at: others[0])
    if isHolderDead { ring.simulation.crash(others[0]) } else { ring.release(at: others[0]) }
    try ring.claim(at: others[1], for: 2)
    for voter in voters.prefix(2) { ring.simulation.leave(voter) }
    try ring.run(0.1)
    try ring.simulation.mutate(voters[2]) { try $0.beginLeaving(now: $1) }
    let isNeeded = ring.simulation.read(voters[2]) { engine, _ in engine.isNeededAsVoter }
    if !isNeeded { ring.simulation.leave(voters[2]) }
    try ring.run(1.5)
    #expect(ring.holders == [others[1]])
    #expect(isNeeded == isHolderDead)
  }

  @Test func `a member that has lost its lease doesn't delay the choice of new voters`() throws {
    let ring = try SimulatedRing(count: 5)
    let keys = (0..<5).map { ring.simulation.read($0) { engine, _ in engine.ownKey } }
    let nodes = (0..<5).sorted { keys[$0] < keys[$1] }
    let first = nodes[0]
    ring.simulation.partitionOneWay(from: Array(nodes.dropFirst()), to: [first])
    for _ in 0..<30 where ring.leaseTerm(at: first) != nil { try ring.run(0.1) }
    #expect(ring.leaseTerm(at: first) == nil)
    for node in nodes.suffix(3) { ring.simulation.crash(node, .process) }
    ring.simulation.healAll()
    try ring.claim(at: first, for: 5.5)
    #expect(ring.holders == [first])
  }

  @Test(arguments: [0.3, 1]) func `a cluster finds a holder after a rollout that never waits`(
    pace: Double
  ) throws {
    let ring = try SimulatedRing(count: 5)
    for old in 0..<10 {
      try ring.add(seeds: [old + 4])
      try ring.run(pace)
      ring.simulation.leave(old)
    }
    try ring.claim(at: 14, for: 8)
    #expect(ring.holders == [14])
  }

  @Test(arguments: 0..<8) func `any one of eight leads after the others are killed`(last: Int)
    throws
  {
    let ring = try SimulatedRing(count: 8)
    for node in 0..<8 where node != last { ring.simulation.crash(node, .process) }
    try ring.claim(at: last, for: 10)
    #expect(ring.holders == [last])
  }

  @Test func `plain agents vote, mend the roster by themselves, and then fall silent`() throws {
    let ring = try SimulatedRing(count: 1)
    for _ in 0..<3 { try ring.add(seeds: [0], isAgent: true) }
    try ring.run(6)
    ring.simulation.leave(0)
    try ring.run(10)
    #expect(ring.voters(at: 1).map { $0.sorted() } == [[1, 2, 3]])
    let before = ring.simulation.sum(\.requestsOut)
    try ring.run(10)
    #expect(ring.simulation.sum(\.requestsOut) == before)
    let job = try ring.add(seeds: [2])
    try ring.claim(at: job, for: 2.1)
    #expect(ring.holders == [job])
  }

  @Test(.slow) func `a ring may have more members than a packet can list`() throws {
    let ring = try SimulatedRing(count: 64) { $1.maximumPacketSize = 512 }
    try ring.claim(at: 63, for: 2)
    #expect(ring.holders == [63])
    ring.simulation.crash(63, .process)
    try ring.claim(at: 62, for: 0.05)
    #expect(ring.holders == [62])
  }
}
