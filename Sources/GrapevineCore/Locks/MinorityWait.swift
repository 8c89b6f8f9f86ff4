/// Holds back the claims of a node that may be cut off from most of the cluster.
///
/// A *rival* is a member that may take the same locks. After losing a rival to silence, the node
/// holds a *roll call* before its next claim. Half of the members must answer, counting those that
/// were lost recently. The claim isn't sent before that, since its mere epoch can depose a holder.
package struct MinorityWait: Sendable {
  package enum Change: Sendable, Hashable {
    case began(answers: Int, members: Int)
    case regainedContact
    case timedOut
  }

  private struct Loss: Sendable {
    let member: MemberKey
    let time: Instant
    let isRival: Bool
  }

  private struct RollCall: Sendable {
    var answers: Set<MemberKey>
    /// When missing answers mean a minority, or nil once they have.
    var overdueAt: Instant?
  }

  /// The maximum number of lost members that a node remembers.
  package static let lossLimit: Int = 1_024

  private let length: TimeAmount
  /// The members that were lost to silence and haven't returned, oldest first.
  private var losses: [Loss] = []
  /// The time before which losses no longer count as members.
  private var countsFrom: Instant = .zero
  /// The time until which a claim needs a successful roll call.
  private var doubtEndsAt: Instant = .zero
  private var rollCall: RollCall?
  /// The time until which claims wait for the remaining rivals behind a healing partition.
  private var reunionEndsAt: Instant?
  /// Whether any claim is being held back.
  var hasClaims: Bool = false

  init(_ length: Duration) {
    self.length = Mutation.lockIgnoresMinority.isEnabled ? .zero : TimeAmount(length)
  }

  var isCalling: Bool { rollCall != nil }
  var permitsClaims: Bool { rollCall == nil && reunionEndsAt == nil }
  /// The end of the wait, or zero unless the node knows that it is in a minority.
  var endsAt: Instant { isCalling && rollCall?.overdueAt == nil ? doubtEndsAt : .zero }

  var nextDue: Instant {
    min(rollCall?.overdueAt ?? .never, isCalling ? doubtEndsAt : .never, reunionEndsAt ?? .never)
  }

  private var recentLosses: ArraySlice<Loss> {
    losses[losses.partitionPoint { $0.time >= countsFrom }...]
  }

  func needsRollCall(now: Instant) -> Bool { rollCall == nil && now < doubtEndsAt }

  func hasLostMost(liveCount: Int) -> Bool { recentLosses.count > liveCount }
}

// MARK: Members

extension MinorityWait {
  /// Requires a roll call before the next claim.
  mutating func doubt(now: Instant) {
    ageLosses(now: now)
    if rollCall == nil { doubtEndsAt = now.advanced(by: length) }
  }

  mutating func recordLoss(of member: MemberKey, isRival: Bool, now: Instant) {
    ageLosses(now: now)
    if losses.count == Self.lossLimit { losses.removeFirst() }
    losses.append(Loss(member: member, time: now, isRival: isRival))
    rollCall?.answers.remove(member)
    if recentLosses.contains(where: \.isRival) { doubt(now: now) }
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
      let (time, spread) = (losses.remove(at: index).time, 20 * node.interval)
      let isPartial = losses.contains {
        $0.isRival && max($0.time.since(time), time.since($0.time)) < spread
      }
      reunionEndsAt = isPartial ? node.clock + node.configuration.lockGrace : nil
    } else if rollCall == nil, let index = recentLosses.indices.first {
      // A new member replaces a lost one. Otherwise steady churn would add up to a lost majority.
      losses.remove(at: index)
    }
  }

  private mutating func ageLosses(now: Instant) {
    if rollCall == nil { countsFrom = max(countsFrom, now - length) }
  }
}

// MARK: Roll calls

extension MinorityWait {
  mutating func beginRollCall(presuming answers: [MemberKey], overdueAt: Instant) {
    rollCall = RollCall(answers: Set(answers), overdueAt: overdueAt)
  }

  mutating func recordAnswer(from member: MemberKey) { rollCall?.answers.insert(member) }

  mutating func advance(liveCount: Int, now: Instant) -> Change? {
    if reunionEndsAt ?? .never <= now { reunionEndsAt = nil }
    guard let call = rollCall else { return nil }
    let (answers, members) = (call.answers.count + 1, liveCount + recentLosses.count)
    if 2 * answers >= members {
      (rollCall, doubtEndsAt) = (nil, .zero)
      return call.overdueAt == nil ? .regainedContact : nil
    }
    if now >= doubtEndsAt {
      (rollCall, countsFrom) = (nil, now)
      return .timedOut
    }
    guard call.overdueAt ?? .never <= now else { return nil }
    rollCall?.overdueAt = nil
    return .began(answers: answers, members: members)
  }
}

extension Locks {
  /// Returns whether a claim without a lease may go on; if not, it resumes when the wait ends.
  mutating func passesMinorityWait(_ node: inout LocalNode) -> Bool {
    callRollIfNeeded(&node)
    if !minority.permitsClaims { minority.hasClaims = true }
    return minority.permitsClaims
  }

  mutating func callRollIfNeeded(_ node: inout LocalNode) {
    guard minority.needsRollCall(now: node.clock) else { return }
    let peers = node.livePeers
    minority.beginRollCall(
      presuming: peers.filter { !sessions[$0].dialect.answersHandshakes },
      overdueAt: node.clock.advanced(by: node.lockSilenceLimit)
    )
    _ = minority.advance(liveCount: node.members.liveCount, now: node.clock)
    for member in peers where minority.isCalling { scheduleHandshake(member, &node) }
    nextDue = min(nextDue, node.clock)
  }

  mutating func recordAnswer(from peer: MemberKey, _ node: inout LocalNode) {
    guard minority.isCalling, node.members.isLive(peer) else { return }
    minority.recordAnswer(from: peer)
    nextDue = min(nextDue, node.clock)
  }

  mutating func advanceMinorityWait(_ node: inout LocalNode) {
    if let change = minority.advance(liveCount: node.members.liveCount, now: node.clock) {
      node.emit(.detail(.minority(change)))
      node.emit(.peerChanged(node.id))
      if change == .regainedContact { beginGrace(&node) }
    }
    if minority.permitsClaims, exchange(&minority.hasClaims, with: false) { resumeClaims(&node) }
  }
}
