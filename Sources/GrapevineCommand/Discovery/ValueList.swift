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
    /// When the item is removed; nil while its member has the value.
    var keptUntil: Instant?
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
  /// Since when each member has been listed; a pause doesn't count while values are kept.
  private var listedAt: [NameKey: Instant] = [:]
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

  /// When the next kept value is removed.
  var nextDue: Instant { items.values.compactMap(\.keptUntil).min() ?? .never }

  var lines: [(member: String, line: String)] { items.values.map { ($0.id.name, $0.line) } }

  /// Records all known members; only ``prune(reachesMost:now:)`` removes values.
  mutating func record(_ samples: [Sample]) {
    let before = exchange(&available, with: [:])
    silent.merge(before) { $1 }
    hasNewExit = samples.contains { $0.state == .exited && before[$0.key]?.line != nil }
    for sample in samples where sample.state != .silent {
      (silent[sample.key], lost[sample.key]) = (nil, nil)
      guard sample.state == .available else { continue }
      available[sample.key] = sample
      if let line = sample.line { items[sample.key] = Item(id: sample.id, line: line) }
    }
  }

  /// Removes the values that aren't expected back; `reachesMost` is the result of a roll call.
  mutating func prune(reachesMost: Bool, now: Instant) {
    if reachesMost, case let absent = exchange(&silent, with: [:]), areMost(absent) {
      lost.merge(absent) { $1 }
    }
    if !areMost(lost) { lost = [:] }
    // Drop a deleted key at once. A member that has just returned may not have its key yet.
    items = items.filter { key, item in
      item.keptUntil != nil || available[key]?.id != item.id || available[key]?.line != nil
    }
    for (key, item) in items {
      listedAt[key] = listedAt[key] ?? now
      if available[key]?.line == nil { items[key]?.missingSince = min(item.missingSince, now) }
    }
    let missing = items.filter { available[$0.key]?.line == nil }
    listedAt = listedAt.filter {
      items[$0.key] != nil || !missing.isEmpty && available[$0.key] != nil
    }
    let isReplaced = areReplaced(missing)
    let areMostMissing = missing.count { lost[$0.key] == nil } > items.count - missing.count
    let isInDoubt = exchange(&hasNewExit, with: false) && !reachesMost
    for (key, item) in missing {
      let end: Instant =
        switch item.keptUntil {
        case _ where !isReplaced && (silent[key] != nil || lost[key] != nil): .never
        case let end?: min(end, now + Self.grace)
        case nil: areMostMissing || isInDoubt || available[key] != nil ? now + Self.grace : now
        }
      if end > now { items[key]?.keptUntil = end } else { items[key] = nil }
    }
  }

  /// Returns whether a live member has newly set the key for each missing one, as a standby does.
  ///
  /// A standby may notice the failure before this node does.
  private func areReplaced(_ missing: [NameKey: Item]) -> Bool {
    let start = missing.map { max(listedAt[$0] ?? .zero, $1.missingSince - TimeAmount(Self.grace)) }
      .max()
    return items.keys.count { listedAt[$0] ?? .zero > start ?? .never } >= missing.count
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
