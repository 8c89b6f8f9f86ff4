import GrapevineSharding
import Testing

@testable import GrapevineCore
@testable import GrapevineHandOver

struct StandInTests {
  private let scope: LockScope = LockScope(prefix: "ring")

  private func member(_ name: String, announcing value: [UInt8], isLeaving: Bool = false) throws
    -> [RingSnapshot.Entries]
  {
    var engine = Engine(
      id: MemberID(name: name, generation: 1),
      endpoint: Endpoint(ipv4: 1, port: 1),
      configuration: GossipConfiguration(),
      seed: 1,
      now: .zero
    )
    try engine.joinRing(scope, announcing: value, now: .zero)
    if isLeaving { _ = try engine.beginLeaving(now: .zero) }
    return engine.snapshot(of: scope, now: .zero).members
  }

  @Test(arguments: [true, false])
  func `only its own short announcement keeps a member from declining keys`(isOwn: Bool) throws {
    func announcement(isShort: Bool) -> [UInt8] {
      var header = RingAnnouncement.Header(rules: 0, isReady: true)
      header.isExtended = !isShort
      return RingAnnouncement(header, locks: []).encoded(sizeLimit: 1_000)
    }
    // The first member counts as this node.
    let members =
      try member("a", announcing: announcement(isShort: isOwn))
      + member("b", announcing: announcement(isShort: !isOwn))
    var view = RingView(try RingRules(prefix: "ring", sharing: ["key"], majorityOf: nil))
    _ = view.update(
      RingSnapshot(members: members, acceptsChanges: true, clusterSize: 2, locksAllowedAt: .zero),
      now: .zero
    )
    #expect(view.listsDeclinedKeys == !isOwn)
  }

  /// The leaving holder may have seen an announcement of the owner that this node has missed.
  @Test func `a key that a leaving holder releases waits an interval for a starting owner`() throws
  {
    let sharder = try HashRing<WeightedMember>(tokensPerNode: 8)
    let rules = try RingRules(prefix: "ring", fallback: sharder, placement: sharder)
    let (keys, configuration) = (
      (0..<20).map { RingKey("k\($0)", prefix: "ring") }, GossipConfiguration()
    )
    func announcement(isReady: Bool, holding keys: [RingKey] = []) -> [UInt8] {
      let locks = keys.map(\.lock).sorted().map { ListedLock($0, .held) }
      return RingAnnouncement(.init(rules: rules.fingerprint, isReady: isReady), locks: locks)
        .encoded(sizeLimit: 1_000)
    }
    let staying =
      try member("a", announcing: announcement(isReady: true))
      + member("b", announcing: announcement(isReady: false))
    let holding = announcement(isReady: true, holding: keys)
    let leaving = try member("c", announcing: holding, isLeaving: true)

    var handOver = HandOver(
      rules: rules,
      timing: HandOverTiming(drain: .seconds(3), configuration),
      valueSizeLimit: configuration.valueSizeLimit,
      readyAt: .zero,
      now: .zero
    )
    var count = 0
    func acquisitions(among members: [RingSnapshot.Entries], at time: Duration) -> Int {
      let snapshot = RingSnapshot(
        members: members,
        acceptsChanges: true,
        clusterSize: members.count,
        locksAllowedAt: .zero
      )
      handOver.update(snapshot, now: .zero + time)
      handOver.advance(to: .zero + time)
      while let action = handOver.nextAction() { if case .acquire = action { count += 1 } }
      return count
    }
    _ = acquisitions(among: staying + leaving, at: .zero)
    handOver.startServing(keys, now: .zero)
    let ownCount = acquisitions(among: staying + leaving, at: .milliseconds(50))
    #expect((1..<keys.count).contains(ownCount))
    #expect(acquisitions(among: staying, at: .milliseconds(100)) == ownCount)
    #expect(acquisitions(among: staying, at: .milliseconds(599)) == ownCount)
    #expect(acquisitions(among: staying, at: .milliseconds(600)) == keys.count)
  }
}
