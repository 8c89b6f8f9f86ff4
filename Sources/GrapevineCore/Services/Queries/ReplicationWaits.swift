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
  private(set) var waits: [ReplicationWait] = []

  var nextDue: Instant { waits.reduce(.never) { min($0, $1.dueAt) } }

  /// Starts a wait that ends when every live member has `version`, or at `deadline`.
  mutating func begin(
    _ version: Version,
    deadline: Instant,
    _ node: inout LocalNode
  ) -> ReplicationTicket {
    let ticket = ReplicationTicket(rawValue: node.outbox.nextTicket())
    let peers = node.livePeers
    guard !node.isSuperseded, !peers.isEmpty, waits.count < node.configuration.replicationWaitLimit
    else {
      node.emit(.replicationFinished(ticket, missing: node.members.identities(of: peers)))
      return ticket
    }
    waits.append(
      ReplicationWait(
        ticket: ticket,
        version: version,
        deadline: deadline,
        unconfirmed: peers,
        sequence: node.nextSequence(),
        // Delay the first request, so that the push of the latest change can arrive first.
        dueAt: min(node.clock.advanced(by: InquiryBatch.pause), deadline)
      )
    )
    return ticket
  }

  /// Cancels a wait without emitting an event.
  mutating func cancel(_ ticket: ReplicationTicket) {
    waits.removeAll { $0.ticket == ticket }
  }

  /// Adds a member that joined or came back up to all pending waits.
  mutating func addMember(_ key: MemberKey) {
    for index in waits.indices where !waits[index].unconfirmed.contains(key) {
      waits[index].unconfirmed.append(key)
    }
  }

  /// Finishes the waits that are complete or timed out, and returns the requests that the remaining
  /// waits must send now.
  mutating func advance(_ node: inout LocalNode) -> [InquiryBatch] {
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
      if waits[index].unconfirmed.isEmpty || hasTimedOut {
        finish(index, &node)
        continue
      }
      requests.append(nextRequest(index, &node))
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
      wait.dueAt = node.clock.advanced(by: wait.backoff)
      wait.backoff = min(wait.backoff * 2, max(node.interval, ReplicationWait.initialBackoff))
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
      if waits[index].unconfirmed.isEmpty { finish(index, &node) } else { index += 1 }
    }
  }

  /// Finishes all waits with their partial results, because no more replies will arrive.
  mutating func finishAll(_ node: inout LocalNode) {
    while !waits.isEmpty { finish(0, &node) }
  }

  private mutating func finish(_ index: Int, _ node: inout LocalNode) {
    let wait = waits.remove(at: index)
    let missing = node.members.identities(of: wait.unconfirmed)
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
  let sequence: SequenceNumber
  /// The number of unconfirmed members that have been asked in the current round.
  var cursor = 0
  var dueAt: Instant
  var backoff = Self.initialBackoff

  /// The delay between the first and second round of requests.
  static let initialBackoff = TimeAmount.milliseconds(50)
}
