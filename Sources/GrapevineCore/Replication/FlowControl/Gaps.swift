/// The members of whom others hold newer versions than this node.
package struct Gaps: Sendable {
  private var gaps: [Gap] = []
  /// The time until which missed pushes gather, so that they share a pull.
  private var pausedUntil: Instant = .zero

  /// The maximum number of gaps; heartbeats find further ones.
  package static let limit: Int = 256
  /// The number of pulls in vain after which a gap rests.
  package static let attemptLimit: Int = 5
  /// The number of intervals after which a resting gap that no peer shows is forgotten.
  package static let lifetime: Int = 40

  var count: Int { gaps.count }
  var areResting: Bool { gaps.allSatisfy(\.isResting) }
  /// Whether a download would only bring refused state again; a parcel finds out if it fits now.
  var hasRefusal: Bool { gaps.contains { $0.refusedAt != nil } }
  var wantsParcels: Bool { gaps.contains { $0.wantsParcel && !$0.isResting } }

  func contains(_ key: MemberKey) -> Bool { gaps.contains { $0.key == key && !$0.isResting } }
  func wantsParcel(of key: MemberKey) -> Bool { gaps.contains { $0.key == key && $0.wantsParcel } }

  func awaitsLargeEntry(of key: MemberKey, isOffered: Bool) -> Bool {
    gaps.contains { $0.key == key && $0.awaitsLargeEntry(isOffered: isOffered) }
  }

  /// Returns the time of the next pull that isn't due yet.
  func nextDue(after now: Instant) -> Instant {
    gaps.lazy.map(dueAt).filter { $0 > now }.min() ?? .never
  }

  private func dueAt(_ gap: Gap) -> Instant {
    gap.isResting ? .never : gap.isAnywhere ? max(gap.sign.dueAt, pausedUntil) : gap.sign.dueAt
  }

  mutating func update(_ key: MemberKey, _ body: (inout Gap) -> Void) {
    if let index = gaps.firstIndex(where: { $0.key == key }) { body(&gaps[index]) }
  }

  mutating func add(_ sign: Gap.Sign, of key: MemberKey, _ node: borrowing LocalNode) {
    if let index = gaps.firstIndex(where: { $0.key == key }) {
      return gaps[index].add(sign, now: node.clock)
    }
    if gaps.count == Self.limit {
      guard let index = gaps.lastIndex(where: \.isResting) else { return }
      gaps.remove(at: index)
    }
    let replica = node.members.slot(of: key).map { node.members.state($0).version } ?? 0
    gaps.append(Gap(sign, of: key, replica: replica, now: node.clock))
  }

  /// Records a gap that needs no pull yet, and returns for how long its replica hasn't grown.
  mutating func watch(_ hint: Hint, at peer: MemberKey, _ node: borrowing LocalNode) -> TimeAmount {
    if let gap = gaps.first(where: { $0.key == hint.key }) {
      return node.clock.since(gap.progress.at)
    }
    let sign = Gap.Sign(version: hint.version, source: peer, cause: .push, dueAt: node.clock)
    add(sign, of: hint.key, node)
    update(hint.key) { $0.isResting = true }
    return .zero
  }

  /// Pulls again after a stream that has brought something.
  mutating func hasten(to time: Instant) {
    for index in gaps.indices {
      gaps[index].sign.dueAt = min(gaps[index].sign.dueAt, time)
      if gaps[index].way == .stream { gaps[index].way = .packets }
    }
  }

  /// Turns to parcels for the due gaps that have waited for a stream, because none is left.
  mutating func giveUpStreams(now: Instant) {
    for index in gaps.indices where gaps[index].way == .stream && gaps[index].sign.dueAt <= now {
      gaps[index].way = .parcels
    }
  }

  /// Forgets a member's gap if the replica has reached its version; returns when the next is due.
  mutating func close(_ key: MemberKey, at version: Version, now: Instant) -> Instant? {
    guard let index = gaps.firstIndex(where: { $0.key == key }),
      gaps[index].closes(at: version, now: now),
      let next = gaps.remove(at: index).next, next.version > version
    else { return nil }
    gaps.append(Gap(next, of: key, replica: version, now: now))
    return next.dueAt
  }

  /// Returns a pull for the due gaps of one source; no peer and no member is in two pulls at once.
  mutating func next(limit: Int, besides open: [Pulls.Plan], _ node: LocalNode) -> Pulls.Plan? {
    gaps.removeAll { gap in
      gap.sign.dueAt <= node.clock
        && (!node.members.contains(gap.sign.source)
          || node.members.slot(of: gap.key).map {
            node.members.state($0).version >= gap.sign.version
          }
            ?? gap.isResting)
    }
    if gaps.isEmpty { gaps = [] }
    func isFree(_ peer: MemberKey) -> Bool { !open.contains { $0.peer == peer } }
    let due = gaps.filter { gap in
      dueAt(gap) <= node.clock && !open.contains { $0.members.contains(gap.key) }
    }
    if due.contains(where: \.isAnywhere) { pausedUntil = node.clock.advanced(by: Collector.delay) }
    // A parcel takes many pulls, which must not hold up the other gaps.
    let ready = due.lazy.filter { isFree($0.sign.source) }
    guard let first = ready.first(where: { !$0.wantsParcel }) ?? ready.first else { return nil }
    let source = first.sign.source
    let chosen = due.lazy.filter {
      !$0.wantsParcel && ($0.sign.source == source || $0.isAnywhere && first.isAnywhere)
    }.prefix(limit)
    func offset(of gap: Gap) -> Int { gap.prefix.map { $0.isCurrent(node) ? $0.offset : 0 } ?? 0 }
    if let gap = first.wantsParcel ? first : chosen.first(where: { offset(of: $0) > 0 }) {
      var plan = Pulls.Plan(
        peer: source,
        members: [gap.key],
        isPaced: true,
        offset: offset(of: gap)
      )
      plan.wantsParcel = gap.wantsParcel
      return plan
    }
    let isPaced = chosen.allSatisfy { $0.streamAllowedAt > node.clock }
    return Pulls.Plan(peer: source, members: Array(chosen.map(\.key)), isPaced: isPaced)
  }
}

// MARK: Stalls

extension Gaps {
  func stalls(_ node: LocalNode) -> [ReplicaStall] { gaps.compactMap { ReplicaStall($0, node) } }

  /// Counts a download as progress for all gaps, which only wait for their turn.
  mutating func recordProgress(at now: Instant) {
    for index in gaps.indices { gaps[index].recordProgress(at: now) }
  }

  /// Reports new stalls, and returns a peer that holds what packets have failed to bring.
  mutating func review(patience: TimeAmount, _ node: inout LocalNode)
    -> MemberKey?
  {
    gaps.removeAll {
      $0.isResting && node.clock.since($0.witness.at) > Self.lifetime * node.interval
    }
    for index in gaps.indices where !gaps[index].isReported {
      guard let stall = ReplicaStall(gaps[index], node) else { continue }
      gaps[index].isReported = true
      node.emit(.detail(.behind(stall)))
    }
    let stalled = gaps.filter {
      $0.stallTime >= patience && node.clock.since($0.witness.at) < Gap.streamDelay
        && $0.refusedAt == nil
    }
    return stalled.isEmpty ? nil : stalled[node.random.index(stalled.count)].witness.peer
  }
}

extension ReplicaStall {
  fileprivate init?(_ gap: Gap, _ node: borrowing LocalNode) {
    guard gap.stallTime >= Self.threshold, let slot = node.members.slot(of: gap.key),
      node.members.isLive(slot)
    else { return nil }
    self.init(member: node.members.id(inSlot: slot), reason: gap.obstacle, duration: gap.stallTime)
  }
}
