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
    /// The member's value as a line of the list.
    let line: String?
  }

  private struct Item {
    let id: MemberID
    let line: String
    /// When the item goes; nil while its member has the value.
    var keptUntil: Instant?
  }

  /// How long the list waits for members that are expected back.
  static let grace: Duration = .seconds(10)

  private var items: [NameKey: Item] = [:]
  private var available: [NameKey: Sample] = [:]
  /// The members that fell silent since the node last reached most others, even if they expired.
  private var silent: Set<NameKey> = []
  private var hasNewExit: Bool = false

  /// Starts from the members as they are, so the node may already be cut off.
  init(_ samples: [Sample]) {
    record(samples)
    guard samples.count(where: { $0.state == .silent }) > peerCount else { return }
    for sample in samples where sample.state == .silent {
      silent.insert(sample.key)
      items[sample.key] = sample.line.map { Item(id: sample.id, line: $0) }
    }
  }

  /// The other members that are available; this node is one of `available`.
  private var peerCount: Int { available.count - 1 }

  /// Whether most other members are silent.
  var isCutOff: Bool { silent.count > peerCount }

  /// Whether the node must make sure that the rest still answer.
  ///
  /// A node that has lost many members declares them down only a few at a time.
  var needsRollCall: Bool { (!silent.isEmpty || hasNewExit) && !isCutOff }

  /// When the next kept value goes.
  var nextDue: Instant { items.values.compactMap(\.keptUntil).min() ?? .never }

  var lines: [(member: String, line: String)] { items.values.map { ($0.id.name, $0.line) } }

  /// Takes in all known members; values go only in ``prune(reachesMost:now:)``.
  mutating func record(_ samples: [Sample]) {
    let before = exchange(&available, with: [:])
    silent.formUnion(before.keys)
    hasNewExit = samples.contains { $0.state == .exited && before[$0.key]?.line != nil }
    for sample in samples where sample.state != .silent {
      silent.remove(sample.key)
      guard sample.state == .available else { continue }
      available[sample.key] = sample
      if let line = sample.line { items[sample.key] = Item(id: sample.id, line: line) }
    }
  }

  /// Removes the values that aren't expected back; `reachesMost` is the result of a roll call.
  mutating func prune(reachesMost: Bool, now: Instant) {
    if reachesMost { silent = [] }
    // A member that has deleted its key means it. One that has just returned may not have it yet.
    items = items.filter { key, item in
      item.keptUntil != nil || available[key]?.id != item.id || available[key]?.line != nil
    }
    let missing = items.filter { available[$0.key]?.line == nil }
    let mayBeMost = 2 * missing.count > items.count || hasNewExit && !reachesMost
    for (key, item) in missing {
      let end: Instant =
        switch item.keptUntil {
        case _ where silent.contains(key): .never
        case let end?: min(end, now + Self.grace)
        case nil: mayBeMost || available[key] != nil ? now + Self.grace : now
        }
      items[key] = end > now ? Item(id: item.id, line: item.line, keptUntil: end) : nil
    }
    hasNewExit = false
  }
}

extension ValueList.Sample {
  fileprivate var key: NameKey { NameKey(name: id.name) }
}
