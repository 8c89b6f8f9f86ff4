/// The members of whom pushes have shown newer versions than this node has.
struct Gaps: Sendable {
  private struct Gap {
    let key: MemberKey
    var version: Version
    /// The member to pull from next.
    var source: MemberKey
    /// When to pull; `never` while a pull is unanswered.
    var dueAt: Instant
    /// The number of pulls in a row that have brought nothing.
    var failureCount: Int = 0
    /// The time from which a stream may take over.
    let streamAllowedAt: Instant
    /// A later gap, which gets its own time to close if this one closes without a pull.
    var next: (version: Version, dueAt: Instant)?
    /// The large entry that `source` has begun to send.
    var prefix: PieceAssembly.Prefix?
  }

  private var gaps: [Gap] = []

  /// The maximum number of gaps; heartbeats find further ones.
  static let limit: Int = 256
  /// The number of pulls in vain after which a gap is left to heartbeats.
  static let attemptLimit: Int = 3
  /// The expected number of members that turn to the owner if all have the same gap.
  private static var ownerPullCount: Int { 3 }
  /// How long a busy cluster tries pulls before a stream.
  ///
  /// A stream would repeat the pushes that are on their way, on a link that may be about to fill.
  private static var busyStreamDelay: TimeAmount { .seconds(2) }

  var count: Int { gaps.count }

  /// Returns the time of the next pull that isn't due yet.
  func nextDue(after now: Instant) -> Instant {
    gaps.reduce(.never) { $1.dueAt > now ? min($0, $1.dueAt) : $0 }
  }

  mutating func add(
    _ key: MemberKey,
    upTo version: Version,
    from source: MemberKey,
    at due: Instant,
    isBusy: Bool
  ) {
    if let index = gaps.firstIndex(where: { $0.key == key }) {
      guard version > gaps[index].version else { return }
      guard !isBusy || gaps[index].dueAt == .never else {
        return gaps[index].next = (max(version, gaps[index].next?.version ?? 0), due)
      }
      gaps[index].version = version
      guard !isBusy, gaps[index].prefix == nil else { return }
      // The new source may have what the previous one lacked.
      gaps[index].source = source
      gaps[index].failureCount = gaps[index].dueAt == .never ? -1 : 0
    } else if gaps.count < Self.limit {
      let allowedAt = isBusy ? due.advanced(by: Self.busyStreamDelay) : .zero
      gaps.append(
        Gap(key: key, version: version, source: source, dueAt: due, streamAllowedAt: allowedAt)
      )
    }
  }

  /// Asks `source` for the rest of a large entry next, unless the replica has grown meanwhile.
  mutating func resume(
    _ prefix: PieceAssembly.Prefix,
    hasGrown: Bool,
    from source: MemberKey,
    at due: Instant,
    _ node: borrowing LocalNode
  ) {
    guard prefix.offset > 0, prefix.isCurrent(node), prefix.base < .max else { return }
    if hasGrown { add(prefix.key, upTo: prefix.base + 1, from: source, at: due, isBusy: true) }
    guard let index = gaps.firstIndex(where: { $0.key == prefix.key }) else { return }
    (gaps[index].source, gaps[index].prefix) = (source, prefix)
  }

  /// Forgets a member's gap if the replica has reached its version; returns when the next is due.
  mutating func close(_ key: MemberKey, at version: Version) -> Instant? {
    guard let index = gaps.firstIndex(where: { $0.key == key && $0.version <= version }) else {
      return nil
    }
    let gap = gaps.remove(at: index)
    guard let next = gap.next, next.version > version else { return nil }
    add(key, upTo: next.version, from: gap.source, at: next.dueAt, isBusy: true)
    return next.dueAt
  }

  /// Returns the due gaps of one source for which `isFree` holds, and marks them as pulled.
  mutating func next(
    limit: Int,
    _ node: borrowing LocalNode,
    isFree: (MemberKey) -> Bool
  ) -> Pulls.Plan? {
    gaps.removeAll { gap in
      gap.dueAt <= node.clock
        && (!node.members.contains(gap.source)
          || node.members.slot(of: gap.key).map { node.members.state($0).version >= gap.version }
            ?? false)
    }
    if gaps.isEmpty { gaps = [] }
    guard let source = gaps.first(where: { $0.dueAt <= node.clock && isFree($0.source) })?.source
    else { return nil }
    let indices = gaps.indices
      .filter { gaps[$0].dueAt <= node.clock && gaps[$0].source == source }.prefix(limit)
    for index in indices {
      guard let prefix = gaps[index].prefix, prefix.isCurrent(node) else {
        gaps[index].prefix = nil
        continue
      }
      gaps[index].dueAt = .never
      return Pulls.Plan(peer: source, members: [prefix.key], isPaced: true, offset: prefix.offset)
    }
    let isPaced = indices.allSatisfy { gaps[$0].streamAllowedAt > node.clock }
    for index in indices { gaps[index].dueAt = .never }
    return Pulls.Plan(peer: source, members: indices.map { gaps[$0].key }, isPaced: isPaced)
  }

  /// Schedules the next pull of the gaps that a pull has left open.
  ///
  /// After a pull in vain, the next goes to a random member that isn't detached. Only the owner may
  /// have the change, so a few members ask it in any case.
  mutating func retry(
    _ keys: [MemberKey],
    at due: Instant,
    inVain: Bool,
    _ detached: DetachedMembers,
    _ node: inout LocalNode
  ) {
    for index in gaps.indices where gaps[index].dueAt == .never && keys.contains(gaps[index].key) {
      gaps[index].dueAt = due
      gaps[index].failureCount = inVain ? gaps[index].failureCount + 1 : 0
      guard gaps[index].failureCount > 0, gaps[index].prefix == nil else { continue }
      if gaps[index].failureCount > 1, node.members.isLive(gaps[index].key),
        node.random.index(node.members.liveCount) < Self.ownerPullCount
      {
        gaps[index].source = gaps[index].key
      } else if let slot = node.randomLiveMember(),
        !detached.contains(node.members.key(inSlot: slot))
      {
        gaps[index].source = node.members.key(inSlot: slot)
      }
    }
    gaps.removeAll { $0.failureCount >= Self.attemptLimit }
  }
}
