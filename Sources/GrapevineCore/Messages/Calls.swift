/// The sends and asks of this node that wait for responses.
struct Calls: Sendable {
  private struct Call {
    let id: CallID
    let topic: String
    let deadline: Instant
    /// In the order of their keys.
    var waiting: [(key: MemberKey, id: MemberID)]
  }

  private var calls: [Call] = []
  private(set) var dueAt = Instant.never
  private(set) var failureCount = 0

  var count: Int { calls.count }

  /// A topic takes at most half of what the others leave, so that a stuck one blocks no other.
  func hasRoom(on topic: String, limit: Int) -> Bool {
    2 * count < limit || count + calls.count { $0.topic.hasSameBytes(as: topic) } < limit
  }

  /// Waits for members, whose keys are in order.
  mutating func begin(
    _ id: CallID,
    on topic: String,
    to keys: [MemberKey],
    deadline: Instant,
    _ node: inout LocalNode
  ) {
    guard !keys.isEmpty else { return }
    let waiting = zip(keys, node.members.identities(of: keys)).map { (key: $0, id: $1) }
    calls.append(Call(id: id, topic: topic, deadline: deadline, waiting: waiting))
    dueAt = min(dueAt, keys.allSatisfy(node.members.isLive) ? deadline : node.clock)
  }

  mutating func cancel(_ id: CallID) { calls.removeAll { $0.id == id } }

  mutating func noteMembersChanged(at now: Instant) {
    if !calls.isEmpty { dueAt = now }
  }

  /// Takes a member's response: its answer, or the reason why there is none.
  mutating func take(
    _ message: ClusterMessage,
    refusal: ClusterMessage.Failure.Reason?,
    to id: CallID,
    _ node: inout LocalNode
  ) {
    let key = MemberKey(message.sender)
    guard let index = calls.firstIndex(where: { $0.id == id }) else { return }
    let place = calls[index].waiting.partitionPoint { $0.key >= key }
    guard calls[index].waiting[place...].first?.id == message.sender else { return }
    calls[index].waiting.remove(at: place)
    if calls[index].waiting.isEmpty { calls.remove(at: index) }
    guard let refusal else { return node.tell(.message(.outcome(id, .success(message)))) }
    let detail = message.payload.prefix(CallResponse.detailSizeLimit)
    fail(id, .init(message.sender, refusal, detail: String(decoding: detail, as: UTF8.self)), &node)
  }

  /// Gives up on members that are gone, and on all once the time is over.
  mutating func advance(_ node: inout LocalNode) {
    guard node.clock >= dueAt else { return }
    for (index, call) in calls.enumerated() {
      calls[index].waiting = call.waiting.filter { key, member in
        let verdict = node.members.slot(of: key).map { node.members.status($0).verdict }
        guard verdict != .alive || node.clock >= call.deadline else { return true }
        let reason: ClusterMessage.Failure.Reason =
          verdict == .alive ? .timedOut : verdict == .left ? .left : .down
        fail(call.id, .init(member, reason), &node)
        return false
      }
    }
    calls.removeAll { $0.waiting.isEmpty }
    dueAt = calls.reduce(.never) { min($0, $1.deadline) }
  }

  /// Ends all calls: the node takes no packets any more.
  mutating func endAll(_ node: inout LocalNode) {
    for call in calls {
      for member in call.waiting { fail(call.id, .init(member.id, .cancelled), &node) }
    }
    calls = []
  }

  private mutating func fail(
    _ id: CallID,
    _ failure: ClusterMessage.Failure,
    _ node: inout LocalNode
  ) {
    failureCount += 1
    node.tell(.message(.outcome(id, .failure(failure))))
  }
}
