/// This node's attempts to join others, each by a stream when it has its turn, and to leave.
struct Joins: Sendable {
  private(set) var pending: [PendingJoin] = []
  var leaving: Leaving?

  func index(of ticket: JoinTicket?) -> Int? {
    pending.firstIndex { $0.ticket == ticket }
  }

  mutating func begin(_ ticket: JoinTicket, _ target: Endpoint, _ node: inout LocalNode) {
    pending.append(PendingJoin(ticket: ticket, endpoint: target, dueAt: node.clock))
    advance(&node)
  }

  /// Ends a join, and lets others have its stream.
  mutating func finish(
    _ ticket: JoinTicket,
    _ outcome: JoinOutcome,
    _ node: inout LocalNode
  ) {
    guard let index = index(of: ticket) else { return }
    pending.remove(at: index)
    node.tell(.joinFinished(ticket, outcome))
    advance(&node)
  }

  /// Ends all joins: the node takes part no more.
  mutating func endAll(_ failure: JoinFailure, _ node: inout LocalNode) {
    for join in pending { node.tell(.joinFinished(join.ticket, .failed(failure))) }
    pending = []
  }

  /// Lets a join be tried again at a time; the next turn is as short as the first if it was
  /// answered.
  mutating func retry(_ index: Int, at time: Instant, wasAnswered: Bool) {
    pending[index].dueAt = time
    if wasAnswered { pending[index].turnCount = 0 }
  }

  /// Has a join wait for the node's name to be cleared.
  mutating func hold(_ index: Int) {
    pending[index].isHeld = true
    pending[index].dueAt = .never
  }

  /// Lets the joins go on that wait for the node's name.
  mutating func resume(at time: Instant) {
    for index in pending.indices where pending[index].isHeld {
      pending[index].isHeld = false
      pending[index].dueAt = time
    }
  }
}

// MARK: Turns

extension Joins {
  /// Begins joins whose turn it is, while streams may be opened.
  mutating func advance(_ node: inout LocalNode) {
    endTurns(&node)
    var index = 0
    while index < pending.count {
      let join = pending[index]
      if node.clock >= join.deadline, !node.streams.contains(where: { $0.owner == join.owner }) {
        pending.remove(at: index)
        let hasTried = join.isHeld || join.turnCount > 0
        node.tell(.joinFinished(join.ticket, .failed(hasTried ? .timedOut : .busy)))
        continue
      }
      if node.clock >= join.dueAt, node.streams.outboundCount < node.configuration.joinStreamLimit {
        pending[index].dueAt = .never
        pending[index].deadline = min(join.deadline, node.clock + node.configuration.streamTimeout)
        pending[index].turnEndsAt = node.clock.advanced(by: join.turnLength)
        let deadline = join.turnCount > 0 ? join.deadline : nil
        let stream = node.open(.sync, to: join.endpoint, for: join.owner, deadline: deadline)
        // Members that have much to exchange do not wait for an address that is silent.
        if join.turnCount > 0 { node.streams.recordProgress(at: .zero, on: stream) }
      }
      index += 1
    }
  }

  /// Lets joins that wait have the streams of those that were not answered in their turn, and these
  /// another, longer one later: an address that answers must not wait for many that are silent.
  private mutating func endTurns(_ node: inout LocalNode) {
    var lackingCount =
      pending.count { node.clock >= $0.dueAt } + node.streams.outboundCount
      - node.configuration.joinStreamLimit
    for session in node.streams where lackingCount > 0 && session.isUnansweredJoin {
      guard let index = index(of: session.owner.joinTicket), node.clock >= pending[index].turnEndsAt
      else { continue }
      node.streams.close(session.id, .abort)
      var join = pending.remove(at: index)
      join.dueAt = node.clock.advanced(by: join.turnLength)
      join.turnCount += 1
      pending.append(join)
      lackingCount -= 1
    }
  }

  /// When joins are to be looked at again without an input.
  func nextDue(_ streams: Streams, streamLimit: Int) -> Instant {
    var (deadline, dueAt) = (Instant.never, Instant.never)
    // One with a stream under way ends with that.
    for join in pending where join.isHeld || join.dueAt < .never {
      deadline = min(deadline, join.deadline)
      dueAt = min(dueAt, join.dueAt)
    }
    guard streams.outboundCount >= streamLimit else { return min(deadline, dueAt) }
    var turnEndsAt = Instant.never
    for session in streams where session.isUnansweredJoin {
      guard let index = index(of: session.owner.joinTicket) else { continue }
      turnEndsAt = min(turnEndsAt, pending[index].turnEndsAt)
    }
    return min(deadline, max(dueAt, turnEndsAt))
  }
}

/// A join that waits for its stream, or for its turn.
struct PendingJoin: Sendable {
  let ticket: JoinTicket
  let endpoint: Endpoint
  /// When it is given up: `streamTimeout` after its first try, however long it waited for that.
  var deadline = Instant.never
  /// When it may be tried; `never` while a stream is under way or the name is in doubt.
  var dueAt: Instant
  /// Says that it waits for the node's name to be cleared.
  var isHeld = false
  /// How often it gave its stream to another join, since nobody had answered.
  var turnCount = 0
  /// Until when it keeps its stream if nobody answers.
  var turnEndsAt = Instant.never

  var owner: StreamOwner { .join(ticket) }

  /// For how long it keeps a stream without an answer while others wait: 250 ms, and twice as long
  /// each time, for peers that are far away.
  var turnLength: UInt64 { 250_000_000 << min(UInt64(turnCount), 16) }
}

extension GossipConfiguration {
  /// Joins leave one stream to members that have more to exchange than packets carry.
  @inline(__always)
  var joinStreamLimit: Int { max(1, outboundStreamLimit - 1) }
}
