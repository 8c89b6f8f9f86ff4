/// Chooses which members to notify when this node leaves, and tracks their acknowledgments.
struct Leaving: Sendable {
  /// A notification that has not been acknowledged yet.
  private struct Unanswered: Sendable {
    let stream: StreamID
    let member: MemberKey
    /// When to send the notification in packets too, in case TCP is blocked.
    var pingAt: Instant
    /// When to notify another member instead; a late acknowledgment still counts.
    let overdueAt: Instant
  }

  private var notified: [MemberID] = []
  private var acknowledged: [MemberID] = []
  private var unanswered: [Unanswered] = []
  private var sequence: SequenceNumber?

  /// The number of acknowledgments to collect, if there are that many members.
  private static let requiredAcks = 3
  /// The maximum number of members to notify, however few of them acknowledge.
  static let notifyLimit = 12
  /// How many of the oldest members are candidates for a notification; the pick is random.
  private static let candidateCount = 8

  /// Returns when the next notification becomes overdue, or is repeated.
  func nextDue(after now: Instant) -> Instant {
    unanswered.reduce(.never) { min($0, $1.pingAt, $1.overdueAt > now ? $1.overdueAt : .never) }
  }

  /// Records an acknowledgment, and returns the stream that was opened for it.
  @discardableResult
  mutating func recordAck(from peer: MemberKey?) -> StreamID? {
    guard let index = unanswered.firstIndex(where: { $0.member == peer }) else { return nil }
    acknowledged += notified.filter { MemberKey($0) == peer }
    return unanswered.remove(at: index).stream
  }

  /// Handles a closed stream, and returns whether it carried a leave notification.
  mutating func handleStreamClosed(_ stream: StreamID) -> Bool {
    guard let index = unanswered.firstIndex(where: { $0.stream == stream }) else { return false }
    unanswered.remove(at: index)
    return true
  }

  /// Notifies more members if necessary, and returns whether the leave is finished.
  ///
  /// Each member that is overdue or unreachable is replaced with another member.
  mutating func advance(_ node: inout LocalNode) -> Bool {
    while notified.count < Self.notifyLimit {
      let awaitedCount = unanswered.count { $0.overdueAt > node.clock }
      guard acknowledged.count + awaitedCount < Self.requiredAcks, let slot = nextToNotify(&node)
      else { break }
      let record = node.members[slot]
      let stream = node.open(.leave, to: slot, for: .leave)
      let timeout = TimeAmount(node.configuration.streamTimeout).eighth
      notified.append(record.id)
      unanswered.append(
        Unanswered(
          stream: stream,
          member: record.key,
          pingAt: node.clock.advanced(by: node.interval),
          overdueAt: node.clock.advanced(by: timeout)
        )
      )
    }
    let hasAnswer = !acknowledged.isEmpty
    guard unanswered.allSatisfy({ $0.overdueAt <= node.clock && hasAnswer }) else { return false }
    node.emit(.leaveFinished(asked: notified, acknowledged: acknowledged))
    return true
  }

  /// Sends each silent member this node's status in an ack, and a ping behind it.
  mutating func pingSilent(_ node: inout LocalNode) {
    for index in unanswered.indices where node.clock >= unanswered[index].pingAt {
      unanswered[index].pingAt = node.clock.advanced(by: node.interval)
      guard let slot = node.members.slot(of: unanswered[index].member) else { continue }
      let sequence = sequence ?? node.expectAck(for: .leave)
      self.sequence = sequence
      let claim = node.members[node.slot].claim(now: node.clock)
      node.acknowledge(sequence, node.key, to: node.members.endpoint(inSlot: slot), claim: claim)
      node.ping(slot, sequence)
    }
  }

  /// Returns the next live member to notify, or nil if all have been notified.
  ///
  /// Old members are preferred, because members that joined recently may be leaving along with many
  /// others. One pick in three is random, because members of the same age may also leave together.
  private func nextToNotify(_ node: inout LocalNode) -> Int? {
    let notifiedKeys = notified.map { MemberKey($0) }
    guard !node.random.chance(1, outOf: 3) else {
      return node.randomLiveMembers(notifiedKeys.count + 1).first {
        !notifiedKeys.contains(node.members.key(inSlot: $0))
      }
    }
    let members = node.members
    func rank(_ slot: Int) -> (Int, UInt64) {
      (members.isSuspected(slot) ? 1 : 0, members.id(inSlot: slot).generation)
    }
    var oldest: [Int] = []
    for slot in 0..<members.count where members.isLive(slot) {
      let key = members.key(inSlot: slot)
      guard key != node.key, !notifiedKeys.contains(key) else { continue }
      let index = oldest.firstIndex { rank(slot) < rank($0) } ?? oldest.count
      guard index < Self.candidateCount else { continue }
      oldest.insert(slot, at: index)
      if oldest.count > Self.candidateCount { oldest.removeLast() }
    }
    return oldest.isEmpty ? nil : oldest[node.random.index(oldest.count)]
  }
}
