/// Identifies a wait for replication, and matches it with its outcome.
package struct ReplicationTicket: Hashable, Comparable, Sendable {
  package let rawValue: UInt64

  package init(rawValue: UInt64) {
    self.rawValue = rawValue
  }

  package static func < (first: ReplicationTicket, second: ReplicationTicket) -> Bool {
    first.rawValue < second.rawValue
  }
}

/// Tracks waits for replication, which end when all live members have a given version of this
/// node's state.
struct ReplicationWaits: Sendable {
  /// What keeps the node from knowing who must confirm.
  struct Company: Sendable {
    let isJoining: Bool
    let missesPeers: Bool
  }

  private(set) var waits: [ReplicationWait] = []

  var nextDue: Instant { waits.reduce(.never) { min($0, $1.dueAt) } }

  /// Starts a wait that ends when every live member has `version`, or at `deadline`.
  ///
  /// With a `company`, the wait doesn't succeed just because the node knows of nobody.
  mutating func begin(
    _ version: Version,
    deadline: Instant,
    company: Company?,
    _ node: inout LocalNode
  ) -> ReplicationTicket {
    let ticket = ReplicationTicket(rawValue: node.outbox.nextTicket())
    let peers = node.livePeers
    // In a small cluster, a request follows the push to each member. A tree needs a head start.
    let isSmall = peers.count < InquiryBatch.memberLimit
    let wait = ReplicationWait(
      ticket: ticket,
      version: version,
      deadline: deadline,
      unconfirmed: peers,
      needsPeer: company != nil,
      awaitsJoin: company?.isJoining == true,
      sequence: node.nextSequence(),
      startedAt: node.clock,
      dueAt: isSmall ? node.clock : min(node.clock.advanced(by: InquiryBatch.pause), deadline),
      backoff: isSmall
        ? min(InquiryBatch.pause + 2 * node.roundTrip, ReplicationWait.usualBackoff)
        : ReplicationWait.usualBackoff
    )
    let isBlocked = company.map(wait.isBlocked) == true
    waits.append(wait)
    if node.isSuperseded || wait.unconfirmed.isEmpty && !isBlocked
      || waits.count > node.configuration.replicationWaitLimit
    {
      finish(waits.count - 1, isBlocked: isBlocked, &node)
    }
    return ticket
  }

  /// Wakes the waits that have nobody to ask.
  mutating func hurry(now: Instant) {
    for index in waits.indices where waits[index].unconfirmed.isEmpty {
      waits[index].dueAt = min(waits[index].dueAt, now.advanced(by: InquiryBatch.pause))
    }
  }

  /// Cancels a wait without emitting an event.
  mutating func cancel(_ ticket: ReplicationTicket) {
    waits.removeAll { $0.ticket == ticket }
  }

  /// Adds a member that joined or came back up to all pending waits.
  mutating func addMember(_ key: MemberKey, now: Instant) {
    hurry(now: now)
    for index in waits.indices where !waits[index].unconfirmed.contains(key) {
      waits[index].unconfirmed.append(key)
    }
  }

  /// Finishes the waits that are complete or timed out, and returns the requests that the remaining
  /// waits must send now.
  mutating func advance(_ company: Company, _ node: inout LocalNode) -> [InquiryBatch] {
    var requests: [InquiryBatch] = []
    var index = 0
    while index < waits.count {
      guard waits[index].dueAt <= node.clock else {
        index += 1
        continue
      }
      let hasTimedOut = node.clock >= waits[index].deadline
      // Members that are no longer live are removed between rounds; within a round they are
      // skipped.
      if hasTimedOut || waits[index].cursor == 0 {
        waits[index].unconfirmed.removeAll { !node.members.isLive($0) }
      }
      if !company.isJoining { waits[index].awaitsJoin = false }
      let isBlocked = waits[index].isBlocked(company)
      if waits[index].unconfirmed.isEmpty && !isBlocked || hasTimedOut {
        finish(index, isBlocked: isBlocked, &node)
        continue
      }
      if waits[index].unconfirmed.isEmpty {
        waits[index].dueAt = waits[index].deadline
      } else {
        requests.append(nextRequest(index, &node))
      }
      index += 1
    }
    return requests
  }

  /// Returns the version request for the next batch of members that have not confirmed the version.
  private mutating func nextRequest(_ index: Int, _ node: inout LocalNode) -> InquiryBatch {
    if node.injectedFaults.fires(at: .repeatedVersionRequest) { waits[index].cursor = 0 }
    var wait = waits[index]
    let end = min(wait.cursor + InquiryBatch.memberLimit, wait.unconfirmed.count)
    let batch = Array(wait.unconfirmed[min(wait.cursor, end)..<end])
    if Mutation.countUnconfirmedReplica.isEnabled { wait.unconfirmed.removeSubrange(..<end) }
    if end < wait.unconfirmed.count {
      wait.cursor = end
      wait.dueAt = node.clock.advanced(by: InquiryBatch.pause)
    } else {
      wait.cursor = 0
      let limit = max(node.interval, ReplicationWait.usualBackoff)
      wait.dueAt = node.clock.advanced(
        by: min(wait.backoff + node.clock.since(wait.startedAt), limit)
      )
    }
    wait.dueAt = min(wait.dueAt, max(wait.deadline, node.clock.advanced(by: .nanoseconds(1))))
    waits[index] = wait
    return InquiryBatch(.version, wait.sequence, batch)
  }

  /// Records that `peer` has `version`, and finishes the waits that needed only this confirmation.
  ///
  /// For a reply, pass its `sequence`; the reply counts only for the wait that sent the request.
  /// For a digest, pass nil; the digest counts for all waits.
  mutating func confirm(
    by peer: MemberKey,
    version: Version,
    sequence: SequenceNumber? = nil,
    _ node: inout LocalNode
  ) {
    var index = 0
    while index < waits.count {
      let wait = waits[index]
      if sequence == wait.sequence, version < wait.version { waits[index].askSoon(now: node.clock) }
      guard version >= wait.version, sequence == nil || sequence == wait.sequence,
        let position = wait.unconfirmed.firstIndex(of: peer)
      else {
        index += 1
        continue
      }
      // Removing a member before the cursor shifts the rest down, so the cursor must follow.
      waits[index].unconfirmed.remove(at: position)
      if position < wait.cursor { waits[index].cursor -= 1 }
      if waits[index].cursor >= waits[index].unconfirmed.count { waits[index].cursor = 0 }
      waits[index].needsPeer = false
      if waits[index].unconfirmed.isEmpty, !wait.awaitsJoin {
        finish(index, isBlocked: false, &node)
      } else {
        index += 1
      }
    }
  }

  /// Finishes all waits with their partial results, because no more replies will arrive.
  mutating func finishAll(_ node: inout LocalNode) {
    while let wait = waits.first { finish(0, isBlocked: wait.needsPeer, &node) }
  }

  private mutating func finish(_ index: Int, isBlocked: Bool, _ node: inout LocalNode) {
    let wait = waits.remove(at: index)
    let missing = node.members.identities(of: wait.unconfirmed)
    guard !isBlocked || !missing.isEmpty else { return node.emit(.replicationUnheard(wait.ticket)) }
    node.emit(.replicationFinished(wait.ticket, missing: missing))
  }
}

/// A wait until all live members have a given version of this node's state.
struct ReplicationWait: Sendable {
  let ticket: ReplicationTicket
  let version: Version
  let deadline: Instant
  /// The members that have not confirmed the version yet.
  var unconfirmed: [MemberKey]
  /// Whether a member has yet to confirm, so that the wait can't succeed while peers are missing.
  var needsPeer: Bool
  /// Whether the node's first contact may still bring further members.
  var awaitsJoin: Bool
  let sequence: SequenceNumber
  /// The number of unconfirmed members that have been asked in the current round.
  var cursor = 0
  let startedAt: Instant
  var dueAt: Instant
  /// The delay before the second round of requests; later ones add the age of the wait.
  let backoff: TimeAmount

  /// The ``backoff`` in a large cluster.
  static let usualBackoff = TimeAmount.milliseconds(50)

  /// Brings the next round forward, because a request has overtaken the change.
  mutating func askSoon(now: Instant) {
    let age = now.since(startedAt)
    guard cursor == 0, age < Self.usualBackoff else { return }
    dueAt = min(dueAt, now.advanced(by: max(age.quarter, .microseconds(100))))
  }

  func isBlocked(_ company: ReplicationWaits.Company) -> Bool {
    awaitsJoin || needsPeer && company.missesPeers
  }
}
