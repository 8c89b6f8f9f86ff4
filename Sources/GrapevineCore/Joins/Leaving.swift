/// A leave under way: who was told of it, and who has acknowledged that.
struct Leaving: Sendable {
  /// A member that was told, and has not answered.
  private struct Unanswered: Sendable {
    let stream: StreamID
    /// From then on somebody else is told in its place, though it may still answer.
    let overdueAt: Instant
  }

  private var asked: [MemberID] = []
  private var acknowledged: [MemberID] = []
  private var unanswered: [Unanswered] = []

  /// The members that are to acknowledge it, where there are as many.
  private static let goal = 3
  /// The most members that are told, however few acknowledge it.
  static let askedLimit = 12
  /// Of how many members that have been there for longest one is told.
  private static let elderCount = 8

  /// When somebody is told in the place of another next.
  func nextDue(after now: Instant) -> Instant {
    unanswered.reduce(.never) { $1.overdueAt > now ? min($0, $1.overdueAt) : $0 }
  }

  mutating func noteAcknowledged(by peer: MemberKey?) {
    if let id = asked.first(where: { MemberKey($0) == peer }) { acknowledged.append(id) }
  }

  /// A stream has ended; says whether it was one by which a member was told.
  mutating func noteEnded(_ stream: StreamID) -> Bool {
    guard let index = unanswered.firstIndex(where: { $0.stream == stream }) else { return false }
    unanswered.remove(at: index)
    return true
  }

  /// Tells others in place of those who have not answered in time, or were not there; says whether
  /// there is nobody left to wait for.
  mutating func advance(_ node: inout LocalNode) -> Bool {
    while asked.count < Self.askedLimit {
      let awaitedCount = unanswered.count { $0.overdueAt > node.clock }
      guard acknowledged.count + awaitedCount < Self.goal, let slot = nextToTell(&node)
      else { break }
      let record = node.members[slot]
      let stream = node.open(.leave, to: slot, for: .leave)
      let patience = node.configuration.streamTimeout.wholeNanoseconds / 8
      asked.append(record.id)
      unanswered.append(
        Unanswered(stream: stream, overdueAt: node.clock.advanced(by: patience))
      )
    }
    let hasAnswer = !acknowledged.isEmpty
    guard unanswered.allSatisfy({ $0.overdueAt <= node.clock && hasAnswer }) else { return false }
    node.tell(.leaveFinished(asked: asked, acknowledged: acknowledged))
    return true
  }

  /// The next live member to be told that this node leaves; nil if all have been.
  ///
  /// Who has been there for long is likely to stay, where one that came lately may have left with
  /// many others. One in three is any member, as those of one age may be gone together.
  private func nextToTell(_ node: inout LocalNode) -> Int? {
    let asked = asked.map { MemberKey($0) }
    guard !node.random.chance(1, outOf: 3) else {
      return node.randomLiveMembers(asked.count + 1).first {
        !asked.contains(node.members.key(inSlot: $0))
      }
    }
    let members = node.members
    func rank(_ slot: Int) -> (Int, UInt64) {
      (members.isSuspected(slot) ? 1 : 0, members.id(inSlot: slot).generation)
    }
    var elders: [Int] = []
    for slot in 0..<members.count where members.isLive(slot) {
      let key = members.key(inSlot: slot)
      guard key != node.key, !asked.contains(key) else { continue }
      let index = elders.firstIndex { rank(slot) < rank($0) } ?? elders.count
      guard index < Self.elderCount else { continue }
      elders.insert(slot, at: index)
      if elders.count > Self.elderCount { elders.removeLast() }
    }
    return elders.isEmpty ? nil : elders[node.random.index(elders.count)]
  }
}
