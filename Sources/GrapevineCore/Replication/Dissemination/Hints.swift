/// Tells an observer which replicas have just grown, so that it can pull what it has missed.
///
/// Each member is the first observer of one other member. So every member hears of every change,
/// whichever way its pushes took, and even if the writer never writes again.
struct Hints: Sendable {
  /// How a change has arrived.
  enum Arrival {
    /// In a long ``CleanRun``.
    case cleanPush
    case push
    case repair
  }

  private var keys: [MemberKey] = []
  /// Whether pushes have missed this node, and so may have missed many members.
  private var hasRepair: Bool = false
  /// The number of hints in this interval that went to all observers.
  private var wideCount: Int = 0
  private(set) var dueAt: Instant = .never

  /// How long a hint gathers changes on a free link; that covers two pushes of a busy collector.
  private static var delay: TimeAmount { Collector.delay + .milliseconds(5) }
  private static var cleanDelay: TimeAmount { .milliseconds(150) }
  /// The maximum number of hints in an interval that go to all observers.
  private static var wideLimit: Int { 4 }

  mutating func beginRound() { wideCount = 0 }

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
    let delay = link != .free ? node.interval : keys.count < limit ? time : .nanoseconds(1)
    hasRepair = hasRepair || arrival == .repair
    dueAt = min(dueAt, node.clock.advanced(by: delay))
  }

  mutating func send(to observers: [MemberKey], _ trees: Trees, _ node: inout LocalNode) {
    let hints = keys.compactMap { key in
      node.members.slot(of: key).map { Hint(key: key, version: node.members.state($0).version) }
    }
    let isWide = (hasRepair || trees.network.missed > 0) && wideCount < Self.wideLimit
    keys.removeAll(keepingCapacity: true)
    (hasRepair, dueAt, wideCount) = (false, .never, wideCount + (isWide ? 1 : 0))
    let section = Hint.section(naming: hints)
    for observer in observers where !section.isEmpty && !trees.detached.contains(observer) {
      guard let slot = node.members.slot(of: observer) else { continue }
      let branch = Trees.Branch(slot: slot, arc: Arc(lower: observer, upper: observer))
      Trees.send(section, to: branch, hops: 1, &node)
      guard isWide else { return }
    }
  }
}
