/// Holds back the claims of a node that may be cut off from most of the cluster.
///
/// A *rival* is a member that may take the same locks. After losing a rival to silence, the node
/// holds a *roll call* before its next claim. Half of the members must answer, counting those that
/// were lost recently. The claim isn't sent before that, since its mere epoch can depose a holder.
package struct MinorityWait: Sendable {
  package enum Change: Sendable, Hashable {
    case began(answers: Int, members: Int)
    /// The wait has begun, and has no end.
    case stopped(answers: Int, members: Int)
    case regainedContact
    case timedOut
  }

  private struct Loss: Sendable {
    let member: MemberKey
    let name: String
    let endpoint: Endpoint
    let time: Instant
    let isRival: Bool
  }

  private struct RollCall: Sendable {
    var answers: Set<MemberKey> = []
    /// When missing answers mean a minority, or nil once they have.
    var overdueAt: Instant?
    /// Whether half of the members are too few, because one of them is new.
    var needsStrictMajority: Bool = false
  }

  /// The maximum number of lost members that a node remembers.
  package static let lossLimit: Int = 1_024
  private static let lastPingCount: Int = 8
  /// The number of intervals within which losses probably have one cause.
  private static let lossSpread: Int = 20

  /// The fewest intervals for which a loss counts if the wait is endless.
  private static let lossLifetime: Int = 60

  /// Whether only enough answers end the wait; see `stopsInMinority`.
  let isEndless: Bool
  private let length: TimeAmount
  /// The members that were lost to silence and haven't returned, oldest first.
  private var losses: [Loss] = []
  /// The time before which losses no longer count as members.
  private var countsFrom: Instant = .zero
  /// The time until which a claim needs a successful roll call.
  private var rollCallNeededUntil: Instant = .zero
  private var rollCall: RollCall?
  /// The time until which claims wait for the remaining rivals behind a healing partition.
  private var reunionEndsAt: Instant?
  /// The pings that lost rivals get after a roll call, in case a cut has only just healed.
  private var lastPings: (remaining: Int, dueAt: Instant)?
  /// Whether any claim is being held back.
  var hasClaims: Bool = false
  /// The number of members in the last roll call that timed out.
  private(set) var formerMemberCount: Int = 0

  init(_ configuration: GossipConfiguration) {
    isEndless = configuration.stopsInMinority
    let least = isEndless ? configuration.interval * Self.lossLifetime : .zero
    length =
      Mutation.lockIgnoresMinority.isEnabled
      ? .zero : TimeAmount(max(configuration.minorityWait, least))
  }

  var isCalling: Bool { rollCall != nil }
  var permitsClaims: Bool { rollCall == nil && lastPings == nil && reunionEndsAt == nil }
  /// The end of the wait, or zero unless the node knows that it is in a minority.
  var endsAt: Instant { isCalling && rollCall?.overdueAt == nil ? rollCallNeededUntil : .zero }

  var nextDue: Instant {
    let callDueAt = min(rollCall?.overdueAt ?? .never, isCalling ? rollCallNeededUntil : .never)
    return min(callDueAt, lastPings?.dueAt ?? .never, reunionEndsAt ?? .never)
  }

  private var recentLosses: ArraySlice<Loss> {
    losses[losses.partitionPoint { $0.time >= countsFrom }...]
  }

  func needsRollCall(now: Instant) -> Bool { rollCall == nil && now < rollCallNeededUntil }

  func hasLostMost(_ node: borrowing LocalNode) -> Bool {
    recentLosses.count > node.members.liveCount - visitors(node).count
  }

  /// Returns the live members that don't count.
  private func visitors(_ node: borrowing LocalNode) -> [MemberKey] {
    isEndless ? node.liveVisitors : []
  }

  /// Whether another roll call is worth its cost.
  ///
  /// A node that is cut off from a large cluster declares only a few members down at a time.
  var haveLossesDoubled: Bool { recentLosses.count > 1 && recentLosses.count.nonzeroBitCount == 1 }

  /// Returns whether a roll call has failed, or the losses show that one would.
  func isInMinority(liveCount: Int, now: Instant) -> Bool {
    now < endsAt || !isEndless && recentLosses.count { now.since($0.time) < length } > liveCount
  }
}

// MARK: Members

extension MinorityWait {
  /// Makes the next claim wait for a roll call.
  mutating func requireRollCall(now: Instant) {
    ageLosses(now: now)
    if rollCall == nil { rollCallNeededUntil = now.advanced(by: length) }
  }

  mutating func recordLoss(inSlot slot: Int, isRival: Bool, _ node: borrowing LocalNode) {
    let (member, now) = (node.members.key(inSlot: slot), node.clock)
    let (name, endpoint) = (node.members.id(inSlot: slot).name, node.members.endpoint(inSlot: slot))
    ageLosses(now: now)
    if losses.count == Self.lossLimit { losses.removeFirst() }
    losses.append(Loss(member: member, name: name, endpoint: endpoint, time: now, isRival: isRival))
    rollCall?.answers.remove(member)
    if recentLosses.contains(where: \.isRival) { requireRollCall(now: now) }
  }

  /// Stops counting a member that has exited, left or restarted.
  mutating func recordEnd(of member: MemberKey) {
    losses.removeAll { $0.member == member }
    rollCall?.answers.remove(member)
  }

  mutating func recordArrival(of member: MemberKey, _ node: inout LocalNode) {
    guard !losses.isEmpty else { return }
    ageLosses(now: node.clock)
    if let index = losses.firstIndex(where: { $0.member == member }) {
      // Rivals that were lost at about the same time are probably about to return too.
      let (time, spread) = (losses.remove(at: index).time, Self.lossSpread * node.interval)
      let isPartial = losses.contains {
        $0.isRival && max($0.time.since(time), time.since($0.time)) < spread
      }
      reunionEndsAt = isPartial ? node.clock + node.configuration.lockGrace : nil
    } else if !isEndless, rollCall == nil, let index = recentLosses.indices.first {
      // A new member replaces a lost one. Otherwise steady churn would add up to a lost majority.
      losses.remove(at: index)
    } else if isEndless, let slot = node.members.slot(of: member) {
      // A host may come back long after its member has expired.
      let (name, endpoint) = (
        node.members.id(inSlot: slot).name, node.members.endpoint(inSlot: slot)
      )
      let count = losses.count
      losses.removeAll { $0.name.hasSameBytes(as: name) || $0.endpoint == endpoint }
      // A single new member on this side must not tip the balance.
      if losses.count == count { rollCall?.needsStrictMajority = true }
    }
  }

  /// Forgets the losses once none of them counts, which suits a node without locks.
  mutating func forgetOldLosses(now: Instant) {
    if let time = losses.last?.time, rollCall == nil, now.since(time) > length { losses = [] }
  }

  private mutating func ageLosses(now: Instant) {
    if rollCall == nil { countsFrom = max(countsFrom, now - length) }
  }
}

// MARK: Roll calls

extension MinorityWait {
  mutating func beginRollCall(overdueAt: Instant) {
    rollCall = RollCall(overdueAt: overdueAt)
    if isEndless { rollCallNeededUntil = .never }
  }

  mutating func recordAnswer(from member: MemberKey) { rollCall?.answers.insert(member) }

  mutating func advance(_ node: borrowing LocalNode) -> Change? {
    let now = node.clock
    if reunionEndsAt ?? .never <= now { reunionEndsAt = nil }
    guard let call = rollCall else { return nil }
    let visitors = visitors(node)
    let answers = call.answers.count + 1 - visitors.count(where: call.answers.contains)
    let members = node.members.liveCount - visitors.count + recentLosses.count
    if 2 * answers >= members + (call.needsStrictMajority ? 1 : 0) {
      (rollCall, rollCallNeededUntil) = (nil, .zero)
      if answers > 1 { lastPings = (Self.lastPingCount, now.advanced(by: .nanoseconds(1))) }
      return call.overdueAt == nil ? .regainedContact : nil
    }
    if now >= rollCallNeededUntil {
      (rollCall, countsFrom, formerMemberCount) = (nil, now, members)
      return .timedOut
    }
    guard call.overdueAt ?? .never <= now else { return nil }
    rollCall?.overdueAt = nil
    return isEndless
      ? .stopped(answers: answers, members: members) : .began(answers: answers, members: members)
  }

  /// Invites a recently lost rival to refute its status, if that is due.
  mutating func pingLostRival(_ node: inout LocalNode) {
    guard let (remaining, dueAt) = lastPings, dueAt <= node.clock else { return }
    let rivals = recentLosses.filter {
      $0.isRival && node.clock.since($0.time) < Self.lossSpread * node.interval
    }
    lastPings = nil
    guard remaining > 0, !rivals.isEmpty else { return }
    let rival = rivals.reversed()[(remaining - 1) % rivals.count]
    if let slot = node.members.slot(of: rival.member) { _ = node.pingWithStatus(slot) }
    let delay = max(node.lockRoundLength, node.roundTrip).quarter
    lastPings = (remaining - 1, node.clock.advanced(by: delay))
  }
}

extension LocalNode {
  func isVisitor(_ slot: Int) -> Bool { members.state(slot).has(ReservedKeys.visitor) }

  fileprivate var liveVisitors: [MemberKey] {
    (0..<members.count).filter { members.isLive($0) && isVisitor($0) }.map(members.key(inSlot:))
  }
}
