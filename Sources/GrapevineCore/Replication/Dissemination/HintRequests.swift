/// Asks for further hints while pushes keep missing this node.
///
/// The node can't tell which members are weak or out of reach. So it asks those that brought its
/// last repairs, and random members of all zones.
struct HintRequests: Sendable {
  private struct Repair {
    let key: MemberKey
    let base: Version
    let peer: MemberKey
    let weight: Int
    /// The repair counts unless its push arrives by then.
    let countsAt: Instant
  }

  /// The recent changes that came in pushes, and the weights of the repairs, in sixteenths.
  private var counts: (pushed: Int, repaired: Int) = (0, 0)
  private var hasChanges: Bool = false
  private var repairs: [Repair] = []
  /// The peers that brought the last repairs.
  private var helpers: [MemberKey] = []

  /// A node asks if one of this many changes needs a repair, and at least `leastRepairs` did.
  private static var repairRarity: Int { 32 }
  private static var leastRepairs: Int { 3 }
  /// The weight of a repair for which the usual hints have failed too.
  private static var lateWeight: Int { 8 }
  private static var overtakingTime: TimeAmount { .milliseconds(50) }
  /// The most repairs that count in an interval.
  private static var repairLimit: Int { 128 }
  private static var helperCount: Int { 2 }
  /// The most random members that a node asks in an interval, and their largest share of all.
  private static var randomLimit: (count: Int, oneIn: Int) { (3, 8) }

  mutating func recordPush(of key: MemberKey, _ state: Section.State, isNew: Bool, now: Instant) {
    if isNew {
      (counts.pushed, hasChanges) = (counts.pushed + 16, true)
    }
    if !repairs.isEmpty {
      // Those repairs have only overtaken this push.
      repairs.removeAll { $0.key == key && state.base..<state.end ~= $0.base && now < $0.countsAt }
    }
  }

  /// Records a repair, which `isLate` if an exchange or another zone has brought it.
  ///
  /// A push that it has overtaken arrives soon after `pushDueAt`.
  mutating func recordRepair(
    _ section: Section,
    after base: Version,
    by peer: MemberKey,
    isLate: Bool,
    pushDueAt: Instant
  ) {
    // Large changes are pulled even on good days.
    guard section.signal == nil, repairs.count < Self.repairLimit
    else { return }
    let (weight, time) = (isLate ? Self.lateWeight : 1, pushDueAt.advanced(by: Self.overtakingTime))
    repairs.append(Repair(key: section.key, base: base, peer: peer, weight: weight, countsAt: time))
  }

  /// Asks for hints if this node needs them; nothing happens while nothing changes.
  mutating func runRound(_ link: LinkState, _ node: inout LocalNode) {
    guard exchange(&hasChanges, with: false) || !repairs.isEmpty else { return }
    // A link that isn't free loses pushes itself, and a connection to a random member costs much.
    guard link == .free, !node.prefersContacts, node.configuration.push == .tree else {
      return self = HintRequests()
    }
    for repair in repairs where repair.countsAt <= node.clock {
      counts.repaired += 16 * repair.weight
      helpers = (helpers.filter { $0 != repair.peer } + [repair.peer]).suffix(Self.helperCount)
    }
    if repairs.capacity > 0 { repairs = repairs.filter { $0.countsAt > node.clock } }
    defer { counts = (counts.pushed * 15 / 16, counts.repaired * 15 / 16) }
    guard counts.repaired >= max(16 * Self.leastRepairs, counts.pushed / Self.repairRarity) else {
      return
    }
    var bytes: [UInt8] = []
    Signal.wantsHints.writePush(of: node.key, to: &bytes)
    let count = min(Self.randomLimit.count, node.members.liveCount / Self.randomLimit.oneIn)
    for slot in helpers.compactMap(node.members.slot(of:)) + node.randomLiveMembers(count) {
      Trees.send(bytes, onlyTo: slot, &node)
    }
  }
}
