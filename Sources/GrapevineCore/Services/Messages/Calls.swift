/// Tracks this node's outstanding `send` and `ask` calls until each recipient responds or fails.
struct Calls: Sendable {
  /// Identifies the calls that share a topic and a set of recipients.
  struct Group: Hashable {
    let topic: NameKey
    /// The recipients, sorted by key.
    let recipients: [MemberKey]
  }

  private struct Call {
    let group: Group
    let isNested: Bool
    /// The recipients that haven't responded, sorted by key.
    var waiting: [(key: MemberKey, id: MemberID)]
  }

  private struct Timeout: Comparable {
    let dueAt: Instant
    let id: CallID

    static func < (first: Timeout, second: Timeout) -> Bool {
      (first.dueAt, first.id) < (second.dueAt, second.id)
    }
  }

  private var calls: [CallID: Call] = [:]
  private var groupCounts: [Group: Int] = [:]
  /// The deadline of each call, plus stale entries for calls that have ended.
  private var timeouts = Heap<Timeout>()
  /// When to check for calls whose recipients are down or have left.
  private var checkAt = Instant.never
  /// The earliest time for the next timeouts, so that a flood of them shares its wake-ups.
  private var restsUntil: Instant = .zero
  private(set) var failureCount = 0
  /// The number of open calls that handlers have made, which `callLimit` doesn't refuse.
  private(set) var nestedCount: Int = 0

  private static var timeoutSpacing: TimeAmount { .milliseconds(10) }

  var count: Int { calls.count }
  var dueAt: Instant { min(checkAt, max(restsUntil, timeouts.min?.dueAt ?? .never)) }

  /// Returns whether a group may start another call.
  ///
  /// A group may use at most half of the capacity that other groups leave free, so a stuck group
  /// can't block the other groups.
  func hasCapacity(in group: Group, limit: Int) -> Bool {
    count + groupCounts[group, default: 0] < limit
  }

  mutating func begin(
    _ id: CallID,
    to members: [MemberID],
    in group: Group,
    isNested: Bool,
    deadline: Instant,
    _ node: inout LocalNode
  ) {
    let recipients = group.recipients
    guard !recipients.isEmpty else { return }
    let waiting = members.indices.map { (key: recipients[$0], id: members[$0]) }
    if timeouts.count > 2 * count + 64 { timeouts.filter { [calls] in calls[$0.id] != nil } }
    timeouts.insert(Timeout(dueAt: deadline, id: id))
    calls[id] = Call(group: group, isNested: isNested, waiting: waiting)
    if isNested { nestedCount += 1 }
    groupCounts[group, default: 0] += 1
    if !recipients.allSatisfy(node.members.isLive) { checkAt = node.clock }
  }

  mutating func remove(_ id: CallID) {
    guard let call = calls.removeValue(forKey: id) else { return }
    if call.isNested { nestedCount -= 1 }
    func decrement(_ count: inout Int?) { count = count.flatMap { $0 > 1 ? $0 - 1 : nil } }
    decrement(&groupCounts[call.group])
  }

  mutating func releaseSpareCapacity() {
    calls.releaseSpareCapacity()
    groupCounts.releaseSpareCapacity()
  }

  /// Keeps the recipients from handling a call that hasn't reached them yet.
  func withdraw(_ id: CallID, from channels: inout OutgoingChannels) {
    guard let call = calls[id] else { return }
    for (key, _) in call.waiting { channels.withdraw(id, on: call.group.topic, from: key) }
  }

  mutating func membersDidChange(at now: Instant) {
    if !calls.isEmpty { checkAt = now }
  }

  /// Handles a member's response, which is either an answer or a refusal.
  mutating func handleResponse(
    _ message: ClusterMessage,
    refusal: ClusterMessage.Failure.Reason?,
    to id: CallID,
    _ node: inout LocalNode
  ) {
    guard let place = calls.index(forKey: id) else { return }
    let key = MemberKey(message.sender)
    func findSender(in call: borrowing Call) -> (index: Int, isLast: Bool)? {
      let index = call.waiting.partitionPoint { $0.key >= key }
      guard index < call.waiting.count, call.waiting[index].id == message.sender else { return nil }
      return (index, call.waiting.count == 1)
    }
    guard let (index, isLast) = findSender(in: calls.values[place]) else { return }
    if isLast { remove(id) } else { calls.values[place].waiting.remove(at: index) }
    guard let refusal else { return node.emit(.message(.outcome(id, .success(message)))) }
    let detail = message.payload.prefix(CallResponse.detailSizeLimit)
    fail(id, .init(message.sender, refusal, detail: String(decoding: detail, as: UTF8.self)), &node)
  }

  /// Fails the recipients that are down or have left, and all recipients of calls that timed out.
  mutating func advance(_ channels: inout OutgoingChannels, _ node: inout LocalNode) {
    if node.clock >= checkAt {
      checkAt = .never
      for id in ids { failRecipients(of: id, reasonIfLive: nil, &channels, &node) }
    }
    guard node.clock >= dueAt else { return }
    defer { restsUntil = node.clock.advanced(by: Self.timeoutSpacing) }
    while node.clock >= dueAt, let timeout = timeouts.popMin() {
      failRecipients(of: timeout.id, reasonIfLive: .timedOut, &channels, &node)
    }
  }

  /// Cancels all calls, because the node no longer receives packets.
  mutating func endAll(_ node: inout LocalNode) {
    for id in ids {
      for member in calls[id]?.waiting ?? [] { fail(id, .init(member.id, .cancelled), &node) }
      remove(id)
    }
  }

  /// The IDs of the calls in deadline order, including some calls that have already ended.
  private var ids: [CallID] {
    var remaining = timeouts
    return (0..<remaining.count).compactMap { _ in remaining.popMin()?.id }
  }

  private mutating func failRecipients(
    of id: CallID,
    reasonIfLive liveReason: ClusterMessage.Failure.Reason?,
    _ channels: inout OutgoingChannels,
    _ node: inout LocalNode
  ) {
    guard let call = calls[id] else { return }
    let waiting = call.waiting.filter { key, member in
      let state = node.members.slot(of: key).map { node.members.status($0).state }
      guard let reason = state == .alive ? liveReason : state == .left ? .left : .down else {
        return true
      }
      if state != .alive { channels.withdraw(id, on: call.group.topic, from: key) }
      fail(id, .init(member, reason), &node)
      return false
    }
    calls[id]?.waiting = waiting
    if waiting.isEmpty { remove(id) }
  }

  private mutating func fail(
    _ id: CallID,
    _ failure: ClusterMessage.Failure,
    _ node: inout LocalNode
  ) {
    failureCount += 1
    node.emit(.message(.outcome(id, .failure(failure))))
  }
}
