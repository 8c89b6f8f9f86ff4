/// Schedules this node's join attempts over a limited number of streams, and stores the state of a
/// leave.
struct Joins: Sendable {
  private(set) var pending: [PendingJoin] = []
  var joining: Joining = Joining()
  var leaving: Leaving?

  func index(of ticket: JoinTicket?) -> Int? {
    pending.firstIndex { $0.ticket == ticket }
  }

  mutating func begin(_ dial: Dial, mergesClusters: Bool, _ node: inout LocalNode) {
    pending.append(PendingJoin(ticket: dial.ticket, endpoint: dial.endpoint, dueAt: node.clock))
    pending[pending.count - 1].mergesClusters = mergesClusters
    advance(&node)
  }

  /// Finishes a join, and starts a waiting join on the freed stream.
  mutating func finish(
    _ ticket: JoinTicket,
    _ outcome: JoinOutcome,
    _ node: inout LocalNode
  ) {
    guard let index = index(of: ticket) else { return }
    // The address may be a balancer's, which leads to the other members too.
    if outcome == .isSelf, node.livePeerCount == 0, !pending[index].endpoint.isLoopback,
      pending[index].selfCount < PendingJoin.selfLimit
    {
      pending[index].selfCount += 1
      pending[index].dueAt = node.clock
    } else {
      remove(at: index, outcome, &node)
    }
    advance(&node)
  }

  private mutating func remove(at index: Int, _ outcome: JoinOutcome, _ node: inout LocalNode) {
    let join = pending.remove(at: index)
    report(outcome, of: Dial(ticket: join.ticket, endpoint: join.endpoint), &node)
  }

  mutating func report(_ outcome: JoinOutcome, of dial: Dial, _ node: inout LocalNode) {
    node.emit(.joinFinished(dial.ticket, outcome))
    joining.handle(outcome, of: dial, &node)
  }

  /// Fails all joins because the node has left or given up its name.
  mutating func failAll(_ failure: JoinFailure, _ node: inout LocalNode) {
    while !pending.isEmpty { remove(at: 0, .failed(failure), &node) }
    joining.handleEnd(now: node.clock)
  }

  /// Schedules a retry, and resets the join's time slice to its initial length if the peer
  /// answered.
  mutating func retry(_ index: Int, at time: Instant, wasAnswered: Bool) {
    pending[index].dueAt = time
    if wasAnswered { pending[index].preemptionCount = 0 }
  }

  mutating func extendDeadline(_ index: Int, _ node: borrowing LocalNode) {
    pending[index].deadline = node.clock + node.configuration.streamTimeout
  }

  /// Suspends a join until the conflict over this node's name is resolved.
  mutating func suspend(_ index: Int) {
    pending[index].isSuspended = true
    pending[index].dueAt = .never
  }

  /// Resumes all suspended joins at `time`.
  mutating func resume(at time: Instant) {
    for index in pending.indices where pending[index].isSuspended {
      pending[index].isSuspended = false
      pending[index].dueAt = time
    }
  }
}

// MARK: Scheduling

extension Joins {
  /// Fails expired joins, and starts due ones while streams are available.
  mutating func advance(_ node: inout LocalNode) {
    preemptUnanswered(&node)
    var index = 0
    while index < pending.count {
      let join = pending[index]
      if node.clock >= join.deadline, !node.streams.contains(where: { $0.owner == join.owner }) {
        let hasTried = join.isSuspended || join.preemptionCount > 0
        remove(at: index, .failed(hasTried ? .timedOut : .busy), &node)
        continue
      }
      if node.clock >= join.dueAt, node.streams.outboundCount < node.configuration.joinStreamLimit {
        pending[index].dueAt = .never
        pending[index].deadline = min(join.deadline, node.clock + node.configuration.streamTimeout)
        pending[index].sliceEndsAt = node.clock.advanced(by: join.timeSlice)
        let deadline = join.preemptionCount > 0 ? join.deadline : nil
        let stream = node.open(.sync, to: join.endpoint, for: join.owner, deadline: deadline)
        // Mark a retry's stream as stalled, because an active sync stream blocks other syncs. A
        // dead address would otherwise delay large syncs with members.
        if join.preemptionCount > 0 { node.streams.recordProgress(at: .zero, on: stream) }
      }
      index += 1
    }
  }

  /// Preempts joins that got no answer within their time slice, if other joins are waiting for a
  /// stream.
  ///
  /// A preempted join is retried later with a longer slice. This way dead addresses can't delay a
  /// join to a working address, however many there are.
  private mutating func preemptUnanswered(_ node: inout LocalNode) {
    var streamsNeeded =
      pending.count { node.clock >= $0.dueAt } + node.streams.outboundCount
      - node.configuration.joinStreamLimit
    for session in node.streams where streamsNeeded > 0 && session.isUnansweredJoin {
      guard let index = index(of: session.owner.joinTicket),
        node.clock >= pending[index].sliceEndsAt
      else { continue }
      node.streams.close(session.id, .abort)
      var join = pending.remove(at: index)
      join.dueAt = node.clock.advanced(by: join.timeSlice)
      join.preemptionCount += 1
      pending.append(join)
      streamsNeeded -= 1
    }
  }

  /// Returns when `advance` must run next.
  func nextDue(_ streams: Streams, streamLimit: Int) -> Instant {
    var (deadline, dueAt) = (Instant.never, Instant.never)
    // A join with an open stream is covered by that stream's deadline.
    for join in pending where join.isSuspended || join.dueAt < .never {
      deadline = min(deadline, join.deadline)
      dueAt = min(dueAt, join.dueAt)
    }
    guard streams.outboundCount >= streamLimit else { return min(deadline, dueAt) }
    var sliceEndsAt = Instant.never
    for session in streams where session.isUnansweredJoin {
      guard let index = index(of: session.owner.joinTicket) else { continue }
      sliceEndsAt = min(sliceEndsAt, pending[index].sliceEndsAt)
    }
    return min(deadline, max(dueAt, sliceEndsAt))
  }
}

/// A join that is running or waiting for a stream.
struct PendingJoin: Sendable {
  let ticket: JoinTicket
  let endpoint: Endpoint
  /// When the join times out: `streamTimeout` after its first attempt.
  ///
  /// The time spent in the queue before that attempt doesn't count.
  var deadline = Instant.never
  /// When the next attempt may start; `never` while a stream is open or the join is suspended.
  var dueAt: Instant
  /// Whether the join is waiting for a conflict over this node's name to be resolved.
  var isSuspended = false
  /// Whether the peer must admit this node, whatever cluster it is in.
  var mergesClusters: Bool = false
  /// How often the join lost its stream to another join because the peer didn't answer.
  var preemptionCount = 0
  /// When an unanswered attempt may be preempted.
  var sliceEndsAt = Instant.never

  /// How often the address has led to this node itself.
  var selfCount: Int = 0

  /// How often a lone node dials such an address again.
  static var selfLimit: Int { 24 }

  var owner: StreamOwner { .join(ticket) }

  /// How long an unanswered attempt keeps its stream while other joins wait.
  ///
  /// It starts at 250 ms and doubles after each preemption, to allow for distant peers.
  var timeSlice: TimeAmount { .milliseconds(250) * (1 << min(Int(preemptionCount), 16)) }
}

extension GossipConfiguration {
  /// The maximum number of outbound streams that joins may use.
  ///
  /// One stream is left free for syncs that are too large for packets.
  @inline(__always)
  var joinStreamLimit: Int { max(1, outboundStreamLimit - 1) }
}
