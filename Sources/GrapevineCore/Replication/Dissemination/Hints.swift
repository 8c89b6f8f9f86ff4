/// Tells an observer which replicas have just grown, so that it can pull what it has missed.
///
/// Each member is the first observer of one other member. So every member hears of every change,
/// whichever way its pushes took, and even if the writer never writes again. A member with a zone
/// hears of it from its predecessor in that zone instead.
package struct Hints: Sendable {
  /// How a change has arrived.
  enum Arrival {
    /// In a long ``CleanRun``.
    case cleanPush
    case push
    case repair
  }

  var requests: HintRequests = HintRequests()
  /// The members that have asked for hints, and how many each still gets.
  private var askers: [(key: MemberKey, hintCount: Int)] = []
  private var keys: [MemberKey] = []
  /// Whether pushes have missed this node, and so may have missed many members.
  private var hasRepair: Bool = false
  /// Whether a change has arrived outside a long ``CleanRun``.
  private var hasLosses: Bool = false
  /// The number of hints in this interval that went to all observers.
  private var wideCount: Int = 0
  private(set) var dueAt: Instant = .never

  /// How long a hint gathers changes on a free link; that covers two pushes of a busy collector.
  private static var delay: TimeAmount { Collector.delay + .milliseconds(5) }
  private static var cleanDelay: TimeAmount { .milliseconds(150) }
  /// The maximum number of hints in an interval that go to all observers.
  ///
  /// Without such hints, the slowest writes take several times as long under heavy packet loss.
  private static var wideLimit: Int { 4 }
  /// The maximum number of askers; a further one replaces the oldest.
  package static var askerLimit: Int { 6 }
  /// The number of hints that a request brings.
  package static var countPerRequest: Int { 48 }

  mutating func beginRound() { wideCount = 0 }

  mutating func handleRequest(by peer: MemberKey) {
    askers = askers.filter { $0.key != peer }.suffix(Self.askerLimit - 1)
    askers.append((peer, Self.countPerRequest))
  }

  /// Names a member in the next hint.
  mutating func add(
    _ key: MemberKey,
    _ arrival: Arrival,
    _ link: LinkState,
    _ node: inout LocalNode
  ) {
    guard link != .full, node.configuration.push == .tree else { return }
    let limit = (Collector.capacity(node) - Section.pointerSize) / Hint.sizeLimit
    if keys.count < limit, !keys.contains(key) { keys.append(key) }
    let time = arrival == .cleanPush ? Self.cleanDelay : Self.delay
    hasLosses = hasLosses || arrival != .cleanPush
    let delay = link != .free ? node.interval : keys.count < limit ? time : .nanoseconds(1)
    hasRepair = hasRepair || arrival == .repair
    dueAt = min(dueAt, node.clock.advanced(by: delay))
  }

  mutating func send(
    to observers: [MemberKey],
    _ collector: Collector,
    _ trees: Trees,
    _ node: inout LocalNode
  ) {
    let hints = keys.compactMap { key in
      node.members.slot(of: key).map { Hint(key: key, version: node.members.state($0).version) }
    }
    let isWide = (hasRepair || trees.network.missed > 0) && wideCount < Self.wideLimit
    keys.removeAll(keepingCapacity: true)
    (hasRepair, dueAt, wideCount) = (false, .never, wideCount + (isWide ? 1 : 0))
    let section = Hint.section(naming: hints)
    guard !section.isEmpty else { return }
    var waiting = askers.map(\.key)
    if !askers.isEmpty { askers = askers.compactMap { $1 > 1 ? ($0, $1 - 1) : nil } }
    defer { hasLosses = false }
    func send(to slot: Int) {
      let key = node.members.key(inSlot: slot)
      waiting.removeAll { $0 == key }
      Trees.send(
        section,
        to: Trees.Branch(slot: slot, arc: Arc(lower: key, upper: key)),
        hops: 1,
        &node
      )
    }
    for observer in observers where !trees.detached.contains(observer) {
      guard let slot = node.members.slot(of: observer) else { continue }
      if !node.usesZones || node.members.state(slot).zone == nil { send(to: slot) }
      guard isWide else { break }
    }
    if node.usesZones {
      let near = receiversInZone(count: isWide ? observers.count : 1, trees, &node)
      for slot in near + receiversAfar(isCollector: collector.isFirst(node), trees, &node) {
        send(to: slot)
      }
    }
    for key in waiting where !trees.detached.contains(key) {
      if let slot = node.members.slot(of: key) { send(to: slot) }
    }
  }

  /// Returns up to `count` members of this node's zone: the next one, and random ones.
  private func receiversInZone(count: Int, _ trees: Trees, _ node: inout LocalNode) -> [Int] {
    var slots = [trees.next(in: node.home, node)].compactMap(\.self)
    for _ in (0..<count).dropFirst() {
      guard let slot = node.randomNearMember(), !slots.contains(slot) else { continue }
      if trees.canCarry(slot, in: node.members) { slots.append(slot) }
    }
    return slots
  }

  /// Returns the members of other zones to tell, because a whole zone can miss a change.
  ///
  /// The first member of each zone tells the next zone. That member may be weak, or that link
  /// broken. So outside a clean run, a collector also tells a random member of the previous zone.
  private func receiversAfar(isCollector: Bool, _ trees: Trees, _ node: inout LocalNode) -> [Int] {
    let isFirst = node.home.members?.first == node.key
    guard isFirst || isCollector && hasLosses, case let zones = node.namedZones, zones.count > 1,
      let own = zones.firstIndex(where: { $0.zone == node.configuration.zone })
    else { return [] }
    var slots: [Int?] = isFirst ? [trees.next(in: zones[(own + 1) % zones.count], node)] : []
    if isCollector, hasLosses, !isFirst || zones.count > 2 {
      let zone = zones[(own + zones.count - 1) % zones.count]
      let rank = node.random.index(max(1, zone.count(in: node.members)))
      slots.append(trees.carrier(from: rank, in: Lane(ofRank: 0, count: 1), of: zone, node))
    }
    return slots.compactMap(\.self)
  }
}

extension Trees {
  /// Returns the first member of a zone after this node that can carry shared pushes.
  fileprivate func next(in zone: Circle, _ node: borrowing LocalNode) -> Int? {
    LiveSlots(on: Arc(excluding: node.key), of: zone, in: node.members)
      .first { canCarry($0, in: node.members) }
  }
}
