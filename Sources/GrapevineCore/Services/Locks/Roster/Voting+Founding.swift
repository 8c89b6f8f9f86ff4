// Founds a roster if the cluster has none, or if its missing voters have all ended.
extension Voting {
  /// Answers a member's canvass.
  ///
  /// Of two members that are about to found a roster, the one that is asked gives way.
  mutating func answerCanvass(
    _ request: LeaseRequest,
    of peer: MemberKey,
    clockEpoch: LockEpoch,
    _ node: inout LocalNode
  ) -> Vote {
    voter.expire(now: node.clock)
    var agrees = node.members.isLive(peer) && !canvass.isInMinority
    // An asker that hasn't heard of all members yet may have missed those with a roster.
    let isListed =
      !request.isPreVote && node.members.isLive(peer) && request.ring >= node.members.liveCount
    if isListed {
      agrees = voter.remember(peer, for: length.memory(node), now: node.clock) && agrees
      highestEpoch = max(highestEpoch, clockEpoch)
      if roster == nil { canvass.founder = peer }
      if canvass.nextDue < .never {
        let delay = node.interval.half + node.random.time(below: node.interval)
        canvass.endPass(nextAt: node.clock.advanced(by: delay))
      }
    }
    return makeVote(agrees: agrees, listAfter: isListed ? 0 : nil, for: peer, node)
  }

  /// Runs the canvass, and founds a roster if it shows that this is safe.
  mutating func advanceCanvass(
    _ outgoing: inout [InquiryBatch],
    notBefore start: Instant,
    ringMembers: @autoclosure () -> [MemberKey],
    _ memory: LockMemory,
    _ node: inout LocalNode
  ) {
    guard let pass = canvass.advance(&outgoing, &node) else { return }
    let pause = node.interval * (1 + node.members.liveCount / Canvass.windowSize)
    canvass.endPass(nextAt: node.clock.advanced(by: pause))
    voter.expire(now: node.clock)
    guard mayFound(after: pass, node) else {
      if roster == nil { obstacle = canvass.isSearching ? .searching : .minority }
      return canvass.clearSince = .never
    }
    let members = ringMembers()
    guard !pass.isBinding else { return found(after: pass, preferring: members, memory, &node) }
    canvass.clearSince = min(canvass.clearSince, node.clock)
    // The voters that have ended may have given a lease to a member that is cut off.
    let isFirst = roster == nil || Mutation.rosterFoundsAtOnce.isEnabled
    let wait = isFirst ? .zero : length.longestMemory(node)
    // Members take turns, so that they rarely get in each other's way.
    let turn = node.lockRoundLength * min(members.count { $0 < node.key }, Canvass.windowSize)
    let time = max(canvass.clearSince.advanced(by: wait), start).advanced(by: turn)
    if canvass.isForced || node.clock >= time {
      canvass.startPass(isBinding: true, &node)
    } else {
      canvass.endPass(nextAt: min(canvass.nextDue, time))
    }
  }

  private func mayFound(after pass: Canvass.Pass, _ node: LocalNode) -> Bool {
    let present = Array(pass.able) + [node.key]
    guard !pass.hasMetLease, !isActive(now: node.clock), node.phase == .active,
      roster?.sets.allSatisfy({ $0.hasMajority(present) }) != true
    else { return false }
    guard !canvass.isForced else { return true }
    // A node that had a lease when voters ended knows best which members are only silent.
    let isWitness =
      records.voters.contains(where: records.isCountedOut)
      && records.voters.allSatisfy { present.contains($0) || records.isCountedOut($0) }
    let isCutOff = canvass.isInMinority || pass.hasGaps || pass.hasObjection && !isWitness
    guard !canvass.isSearching || roster != nil, !isCutOff || Mutation.lockIgnoresMinority.isEnabled
    else { return false }
    // Another founder may have been listed by the same members, without knowing this node.
    let listed = pass.listed.union(pass.isBinding ? voter.askers : [])
    return listed.allSatisfy { $0 == node.key || pass.answered.contains($0) }
      && (!pass.isBinding || node.clock.since(pass.startedAt) < node.leaseLength)
      && records.voters.allSatisfy { present.contains($0) || records.hasEnded($0) }
  }

  private mutating func found(
    after pass: Canvass.Pass,
    preferring ringMembers: [MemberKey],
    _ memory: LockMemory,
    _ node: inout LocalNode
  ) {
    let present = Array(pass.able) + [node.key]
    let voters = chooseVoters(preferring: ringMembers, node, canVote: present.contains)
    guard !voters.isEmpty else { return canvass.isForced = false }
    var sets = [Roster.VoterSet(number: 1, voters: voters)]
    // A member that has counted out the missing voters needs all the others, so they must agree.
    let rest = roster?.sets.first { !$0.hasMajority(present) }?.voters.filter(present.contains)
    if let rest, !rest.isEmpty, rest != voters {
      sets.insert(.init(number: 0, voters: rest), at: 0)
    }
    if canvass.isForced {
      let missing = names(of: records.voters.filter { !present.contains($0) })
      let isCutOff = canvass.isSearching || canvass.isInMinority || pass.hasObjection
      canvass.abandoned = missing.isEmpty && isCutOff ? ["the silent seeds and members"] : missing
    }
    let floor = max(highestEpoch, roster?.founding ?? 0)
    highestEpoch = memory.nextEpoch(of: LockID(rawValue: 0), above: floor, &node)
    setRoster(Roster(founding: highestEpoch, sets: sets), node)
  }

  func names(of voters: [MemberKey]) -> [String] {
    let known = voters.compactMap(records.name).sorted()
    return known
      + (known.count < voters.count ? ["\(voters.count - known.count) of unknown name"] : [])
  }
}
