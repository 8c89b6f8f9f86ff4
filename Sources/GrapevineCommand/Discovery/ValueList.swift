internal import GrapevineCore

/// Decides which members' values a watcher gets, and errs on the side of keeping them.
///
/// One member that goes away has probably stopped serving. If most do, the fault is more likely
/// with this node's network or with the members' nodes.
struct ValueList {
  /// What the node knows about a member.
  struct Sample {
    enum State {
      case available
      /// The member is down, and nothing shows that its process has ended.
      case silent
      case exited
      case left
    }

    let id: MemberID
    let state: State
    /// Whether the member runs on another host than this node.
    let isRemote: Bool
    /// The member's value as a line of the list.
    let line: String?
  }

  private struct Item {
    let id: MemberID
    let line: String
    /// When the item goes; nil while its member has the value.
    var keptUntil: Instant?
    /// When the list got this value.
    var addedAt: Instant = .never
    var missingSince: Instant = .never
  }

  /// How long the list waits for members that are expected back.
  static let grace: Duration = .seconds(10)

  private var items: [NameKey: Item] = [:]
  private var available: [NameKey: Sample] = [:]
  /// The members that fell silent since the last roll call that succeeded, even if they expired.
  private var silent: [NameKey: Sample] = [:]
  /// The members that were silent at such a roll call, and outnumber the rest.
  private var lost: [NameKey: Sample] = [:]
  private var hasNewExit: Bool = false

  /// Starts from the members as they are, so the node may already be cut off.
  init(_ samples: [Sample]) {
    record(samples)
    for sample in samples where sample.state == .silent { lost[sample.key] = sample }
    if !areMost(lost) { lost = [:] }
    for (key, sample) in lost { items[key] = sample.line.map { Item(id: sample.id, line: $0) } }
  }

  /// Whether the list keeps values because most other members are silent, or fail a roll call.
  var isCutOff: Bool { items.values.contains { $0.keptUntil == .never } }

  /// Whether the node must make sure that the rest still answer.
  ///
  /// A node that has lost many members declares them down only a few at a time.
  var needsRollCall: Bool { (!silent.isEmpty || hasNewExit) && available.count > 1 }

  /// The number of members on other hosts that are available or expected back.
  var remoteCount: Int { [available, silent, lost].joined().count(where: \.value.isRemote) }

  /// When the next kept value goes.
  var nextDue: Instant { items.values.compactMap(\.keptUntil).min() ?? .never }

  var lines: [(member: String, line: String)] { items.values.map { ($0.id.name, $0.line) } }

  /// Takes in all known members; values go only in ``prune(reachesMost:now:)``.
  mutating func record(_ samples: [Sample]) {
    let before = exchange(&available, with: [:])
    silent.merge(before) { $1 }
    hasNewExit = samples.contains { $0.state == .exited && before[$0.key]?.line != nil }
    for sample in samples where sample.state != .silent {
      (silent[sample.key], lost[sample.key]) = (nil, nil)
      guard sample.state == .available else { continue }
      available[sample.key] = sample
      guard let line = sample.line else { continue }
      let addedAt = items[sample.key].flatMap { $0.line == line ? $0.addedAt : nil }
      items[sample.key] = Item(id: sample.id, line: line, addedAt: addedAt ?? .never)
    }
  }

  /// Removes the values that aren't expected back; `reachesMost` is the result of a roll call.
  mutating func prune(reachesMost: Bool, now: Instant) {
    if reachesMost, case let absent = exchange(&silent, with: [:]), areMost(absent) {
      lost.merge(absent) { $1 }
    }
    if !areMost(lost) { lost = [:] }
    // A member that has deleted its key means it. One that has just returned may not have it yet.
    items = items.filter { key, item in
      item.keptUntil != nil || available[key]?.id != item.id || available[key]?.line != nil
    }
    for (key, item) in items {
      items[key]?.addedAt = min(item.addedAt, now)
      if available[key]?.line == nil { items[key]?.missingSince = min(item.missingSince, now) }
    }
    let missing = items.filter { available[$0.key]?.line == nil }
    let isReplaced = areReplaced(Array(missing.values))
    let isMost = missing.count { lost[$0.key] == nil } > items.count - missing.count
    let isInDoubt = exchange(&hasNewExit, with: false) && !reachesMost
    for (key, item) in missing {
      let end: Instant =
        switch item.keptUntil {
        case _ where !isReplaced && (silent[key] != nil || lost[key] != nil): .never
        case let end?: min(end, now + Self.grace)
        case nil: isMost || isInDoubt || available[key] != nil ? now + Self.grace : now
        }
      if end > now { items[key]?.keptUntil = end } else { items[key] = nil }
    }
  }

  /// Returns whether live members have set a new value for each missing one, as a standby does.
  ///
  /// A standby may notice the failure before this node does.
  private func areReplaced(_ missing: [Item]) -> Bool {
    let start = missing.map { max($0.addedAt, $0.missingSince - TimeAmount(Self.grace)) }.max()
    return items.values.count { $0.addedAt > start ?? .never } >= missing.count
  }

  /// Returns whether absent members outnumber this node's peers, in all or on other hosts.
  private func areMost(_ absent: [NameKey: Sample]) -> Bool {
    absent.count > available.count - 1
      || absent.count(where: \.value.isRemote) > available.count(where: \.value.isRemote)
  }
}

extension ValueList.Sample {
  fileprivate var key: NameKey { NameKey(name: id.name) }
}
