import GrapevineCore
import GrapevineHandOver
import GrapevineTransport

/// Takes one request to the holder of its shard, and repeats it only after a refusal.
struct ShardCall {
  /// How long a refused request waits for another holder before it asks the same one again.
  private static let retryDelays: ClosedRange<Duration> = .milliseconds(250) ... .seconds(4)

  let node: Node
  /// The topic, which is also the prefix of the lock ring.
  let topic: String
  let shard: String
  let request: ShardRequest
  let deadline: Instant
  let traceContext: [UInt8]

  private var holder: MemberID? { node.holder(of: shard, inRing: topic)?.id }

  /// Returns the holder's answer.
  func run() async throws(NodeError) -> ClusterMessage {
    node.hub.messages.changeShardCallCount(by: 1)
    defer { node.hub.messages.changeShardCallCount(by: -1) }
    ShardGate.unloading?.changeUnloadCallCount(by: 1)
    defer { ShardGate.unloading?.changeUnloadCallCount(by: -1) }
    try node.hub.checkActive(node.name)
    let (ticket, turn) = node.keyWindows.add(request, on: topic)
    defer { node.keyWindows.remove(ticket) }
    if !turn.isFulfilled {
      // Leave time for the answer, or an overloaded key would only get requests that time out.
      let end = deadline - deadline.since(MonotonicClock.now()).quarter
      await OpenQuestion.waiting { await node.loop.wait(for: turn, until: end) }
      guard !node.keyWindows.isWaiting(ticket) else {
        throw endReason ?? notHandled("too many earlier requests for this key are still open")
      }
    }
    return try await askHolder()
  }

  private func askHolder() async throws(NodeError) -> ClusterMessage {
    var delay = Self.retryDelays.lowerBound
    while true {
      let asked = holder
      var obstacle: String?
      if let asked {
        do throws(NodeError) {
          let reply = try await node.sender.response(to: call(to: asked), context: traceContext)
          return try unwrap(reply)
        } catch {
          let isRefused = error.code == .sendFailed && !error.mayHaveBeenHandled
          guard isRefused || error.code == .unknownMember else { throw error }
          let isBusy = error.callFailure?.reason == .busy
          obstacle = "\(asked) \(isBusy ? "has too many open requests for" : "gave up") \(shard)"
        }
      }
      let retriesAt = asked == nil ? .never : MonotonicClock.now() + delay
      await OpenQuestion.waiting {
        await node.peerPublisher.waiters.wait(
          for: holder != asked || endReason != nil,
          until: min(deadline, retriesAt),
          on: node.loop
        )
      }
      if let endReason { throw endReason }
      guard MonotonicClock.now() < deadline else { throw notHandled(obstacle ?? vacancyReason) }
      if holder == asked { delay = min(delay * 2, Self.retryDelays.upperBound) }
    }
  }

  private var vacancyReason: String {
    let (count, changes) = (request.shardCount, node.peerPublisher.changeCount)
    return
      switch node.ringCache.vacancy(
        of: shard,
        among: count,
        inRing: topic,
        at: changes,
        node.runtime
      )
    {
    case .noMembers: "no member holds \(shard): serve “\(topic)” with \(count) shards"
    case .otherRules(let member): "the caller has \(count) shards, and \(member) a different number"
    case .noMajority: "no server of “\(topic)” reaches a majority: start more, or check the network"
    case .noLocks: "no server of “\(topic)” can get locks yet: they are starting or cut off"
    case .declined(let member): "\(member) can't take \(shard): see its log"
    case .moving: "\(shard) is on its way to a new holder"
    }
  }

  private func call(to holder: MemberID) -> OutgoingCall {
    OutgoingCall(
      kind: .ask,
      topic: topic,
      payload: request.bytes,
      recipients: [holder.name],
      deadline: deadline,
      holder: holder
    )
  }

  private var endReason: NodeError? {
    if Task.isCancelled { return .cancelled(node.name) }
    if let reason = node.hub.endReason(node.name) { return reason }
    guard node.hub.isLeaving else { return nil }
    // A leaving node waits for this call, which is pointless if all servers are stopping too.
    let ring = node.runtime.inspectEngine { $0.snapshot(of: LockScope(prefix: topic), now: $1) }
    return node.hub.isMember && ring.members.contains { !$0.member.isLeaving }
      ? nil : .left(node.name)
  }

  private func unwrap(_ message: ClusterMessage) throws(NodeError) -> ClusterMessage {
    switch ShardReply(message.payload) {
    case .answer(let body): ClusterMessage(sender: message.sender, topic: topic, payload: body)
    case .refusal(let reason): throw notHandled("\(message.sender) refused, because \(reason)")
    case nil: throw node.sender.error(for: .init(message.sender, .invalidAnswer), on: topic)
    }
  }

  private func notHandled(_ reason: String) -> NodeError {
    NodeError(.notHandled, value: request.key, reason: "the request was not handled: \(reason)")
  }
}
