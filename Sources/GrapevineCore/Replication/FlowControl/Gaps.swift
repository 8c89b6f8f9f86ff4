/// The members of whom others hold newer versions than this node.
package struct Gaps: Sendable {
  /// What has shown a gap.
  enum Cause: Sendable {
    /// A push or a hint.
    case push
    /// An offer; only its sender is known to have the version, which may need a stream.
    case offer
    /// An answer that was cut short; its sender keeps the rest.
    case answer
  }

  private struct Gap {
    let key: MemberKey
    var version: Version
    /// The member to pull from next.
    var source: MemberKey
    var cause: Cause
    var dueAt: Instant
    /// The time from which a stream may take over.
    let streamAllowedAt: Instant
    /// The number of pulls in a row that have brought nothing.
    var failureCount: Int = 0
    /// The latest further version, which gets its own time to arrive.
    var next: (version: Version, source: MemberKey, cause: Cause, dueAt: Instant)?
    /// The large entry that `source` has begun to send.
    var prefix: PieceAssembly.Prefix?

    /// Whether any member is as likely to have the version as `source`.
    var isAnywhere: Bool { cause == .push && failureCount == 0 }
  }

  private var gaps: [Gap] = []
  /// The time until which missed pushes gather, so that they share a pull.
  private var pausedUntil: Instant = .zero

  /// The maximum number of gaps; heartbeats find further ones.
  package static let limit: Int = 256
  /// The number of pulls in vain after which a gap is left to heartbeats.
  package static let attemptLimit: Int = 5
  /// The expected number of members that turn to the owner if all have the same gap.
  private static var ownerPullCount: Int { 3 }
  /// How long a node tries pulls before a stream, unless the change was offered.
  ///
  /// A stream would repeat the pushes that are on their way, on a link that may be about to fill.
  private static var streamDelay: TimeAmount { .seconds(2) }

  var count: Int { gaps.count }

  func contains(_ key: MemberKey) -> Bool { gaps.contains { $0.key == key } }

  /// Returns the time of the next pull that isn't due yet.
  func nextDue(after now: Instant) -> Instant {
    gaps.lazy.map(dueAt).filter { $0 > now }.min() ?? .never
  }

  private func dueAt(_ gap: Gap) -> Instant {
    gap.isAnywhere ? max(gap.dueAt, pausedUntil) : gap.dueAt
  }

  mutating func add(_ hint: Hint, from source: MemberKey, _ cause: Cause, at due: Instant) {
    guard let index = gaps.firstIndex(where: { $0.key == hint.key }) else {
      guard gaps.count < Self.limit else { return }
      return gaps.append(
        Gap(
          key: hint.key,
          version: hint.version,
          source: source,
          cause: cause,
          dueAt: due,
          streamAllowedAt: cause == .offer ? .zero : due.advanced(by: Self.streamDelay)
        )
      )
    }
    if cause == .answer {
      (gaps[index].source, gaps[index].cause) = (source, cause)
    } else if gaps[index].failureCount > 0, gaps[index].cause != .answer {
      // The new source may have what the previous one lacked.
      gaps[index].source = source
    }
    guard hint.version > gaps[index].next?.version ?? gaps[index].version else { return }
    gaps[index].next = (hint.version, source, cause, due)
  }

  mutating func hasten(to time: Instant) {
    for index in gaps.indices { gaps[index].dueAt = min(gaps[index].dueAt, time) }
  }

  /// Records how much of a large entry has arrived, so that the next pull asks for the rest.
  mutating func resume(_ prefix: PieceAssembly.Prefix) {
    if let index = gaps.firstIndex(where: { $0.key == prefix.key }) { gaps[index].prefix = prefix }
  }

  /// Forgets a member's gap if the replica has reached its version; returns when the next is due.
  mutating func close(_ key: MemberKey, at version: Version) -> Instant? {
    guard let index = gaps.firstIndex(where: { $0.key == key && $0.version <= version }),
      let next = gaps.remove(at: index).next, next.version > version
    else { return nil }
    add(Hint(key: key, version: next.version), from: next.source, next.cause, at: next.dueAt)
    return next.dueAt
  }

  /// Returns a pull for the due gaps of one source; no peer and no member is in two pulls at once.
  mutating func next(limit: Int, besides open: [Pulls.Plan], _ node: inout LocalNode) -> Pulls.Plan?
  {
    gaps.removeAll { gap in
      gap.dueAt <= node.clock
        && (!node.members.contains(gap.source)
          || node.members.slot(of: gap.key).map { node.members.state($0).version >= gap.version }
            ?? false)
    }
    if gaps.isEmpty { gaps = [] }
    func isFree(_ peer: MemberKey) -> Bool { !open.contains { $0.peer == peer } }
    let due = gaps.filter { gap in
      dueAt(gap) <= node.clock && !open.contains { $0.members.contains(gap.key) }
    }
    if due.contains(where: \.isAnywhere) {
      pausedUntil = node.clock.advanced(by: Collector.delay)
    }
    guard let first = due.first(where: { isFree($0.source) }) else {
      let keys = due.filter(\.isAnywhere).prefix(limit).map(\.key)
      guard !keys.isEmpty, let slot = node.randomNearMember() else { return nil }
      let peer = node.members.key(inSlot: slot)
      return isFree(peer) ? Pulls.Plan(peer: peer, members: keys, isPaced: true) : nil
    }
    let source = first.source
    let chosen = due.filter { $0.source == source || $0.isAnywhere && first.isAnywhere }
      .prefix(limit)
    if let prefix = chosen.compactMap(\.prefix).first(where: { $0.isCurrent(node) }) {
      return Pulls.Plan(peer: source, members: [prefix.key], isPaced: true, offset: prefix.offset)
    }
    let isPaced = chosen.allSatisfy { $0.streamAllowedAt > node.clock }
    return Pulls.Plan(peer: source, members: chosen.map(\.key), isPaced: isPaced)
  }

  /// Schedules the next pull of the gaps that a pull has left open.
  ///
  /// After a pull in vain, the next goes to a random member that isn't detached. That member is in
  /// this node's zone, except for the last attempt. Only the owner may have the change, so a few
  /// members ask it in any case.
  mutating func retry(
    _ plan: Pulls.Plan,
    at due: Instant,
    inVain: Bool,
    _ detached: DetachedMembers,
    _ node: inout LocalNode
  ) {
    for index in gaps.indices where plan.members.contains(gaps[index].key) {
      var gap = gaps[index]
      defer { gaps[index] = gap }
      (gap.dueAt, gap.failureCount) = (max(gap.dueAt, due), inVain ? gap.failureCount + 1 : 0)
      guard gap.source == plan.peer, gap.failureCount > (gap.cause == .answer ? 2 : 0) else {
        continue
      }
      gap.prefix = nil
      let isLast = gap.failureCount == Self.attemptLimit - 1
      if node.members.isLive(gap.key), gap.failureCount == 2,
        node.random.index(node.members.liveCount) < Self.ownerPullCount
      {
        gap.source = gap.key
      } else if let slot = isLast ? node.randomLiveMember() : node.randomNearMember(),
        !detached.contains(node.members.key(inSlot: slot))
      {
        gap.source = node.members.key(inSlot: slot)
      }
    }
    gaps.removeAll { $0.failureCount >= Self.attemptLimit }
  }
}
