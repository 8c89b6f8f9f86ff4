/// What this node knows of each voter, for longer than the member table does.
struct VoterRecords: Sendable {
  private enum Fate: Sendable, Comparable {
    case unknown
    case ended
    case countedOut
  }

  private struct Record: Sendable {
    let key: MemberKey
    /// Nil if this node has never known the voter as a member.
    var member: (name: String, endpoint: Endpoint)?
    var fate: Fate = .unknown
    var check: StreamID?
  }

  /// In the order of ``Roster/voters``.
  private var records: [Record] = []
  /// The members whose liveness connections have just closed cleanly; any may become a voter.
  private var closes: [(member: MemberKey, time: Instant)] = []

  var voters: [MemberKey] { records.map(\.key) }

  /// The value of ``Vote/endedVoters``.
  var reports: UInt64 { records.reversed().reduce(0) { $0 << 1 | ($1.fate > .unknown ? 1 : 0) } }

  func contains(_ key: MemberKey) -> Bool { index(of: key) != nil }
  func hasEnded(_ key: MemberKey) -> Bool { fate(of: key) != .unknown }
  func isCountedOut(_ key: MemberKey) -> Bool { fate(of: key) == .countedOut }
  func name(of key: MemberKey) -> String? { index(of: key).flatMap { records[$0].member?.name } }

  private func index(of key: MemberKey) -> Int? { records.firstIndex { $0.key == key } }
  private func fate(of key: MemberKey) -> Fate { records.first { $0.key == key }?.fate ?? .unknown }

  /// Takes the roster's voters, and what the member table says of them.
  mutating func follow(_ voters: [MemberKey], _ node: borrowing LocalNode) {
    records = voters.map { key in index(of: key).map { records[$0] } ?? Record(key: key) }
    for index in records.indices {
      guard let slot = node.members.slot(of: records[index].key) else { continue }
      records[index].member = (
        node.members.id(inSlot: slot).name, node.members.endpoint(inSlot: slot)
      )
    }
  }

  mutating func recordEnd(of key: MemberKey) {
    if let index = index(of: key) { records[index].fate = max(records[index].fate, .ended) }
  }

  /// Returns the voters whose end is news, among those in a ``Vote/endedVoters``.
  func news(in bits: UInt64) -> [MemberKey] {
    records.indices.filter { bits >> $0 & 1 == 1 && records[$0].fate == .unknown }.map {
      records[$0].key
    }
  }

  mutating func recordClose(by key: MemberKey, now: Instant) { closes.append((key, now)) }

  /// Counts out the voters that have ended, and returns whether there were any.
  mutating func countOut() -> Bool {
    let indices = records.indices.filter { records[$0].fate == .ended }
    for index in indices { records[index].fate = .countedOut }
    return !indices.isEmpty
  }

  /// Returns the members that have stayed silent since their connections closed.
  ///
  /// A container's network can vanish with its process, so that no exit check succeeds.
  mutating func takeSilentAfterClose(_ node: borrowing LocalNode) -> [MemberKey] {
    let due = closes.prefix { node.clock.since($0.time) >= node.responseTimeout }
    closes.removeFirst(due.count)
    return due.compactMap { member, time in
      let heardAt = node.members.slot(of: member).map(node.members.heardAt) ?? .zero
      return heardAt < time.advanced(by: node.responseTimeout.half) ? member : nil
    }
  }

  /// Dials the missing voters on whose hosts a member runs, and those whose address another has.
  ///
  /// On any other host, a refusal may come from a firewall.
  mutating func checkMissing(_ node: inout LocalNode) {
    for index in records.indices where records[index].fate == .unknown {
      guard records[index].check == nil, records[index].key != node.key,
        let endpoint = records[index].member?.endpoint,
        node.streams.outboundCount < node.configuration.joinStreamLimit,
        node.members.isLive(records[index].key)
          ? (0..<node.members.count).count(where: {
            node.members.endpoint(inSlot: $0) == endpoint && node.members.isLive($0)
          }) > 1
          : node.liveEndpoints.contains(where: { $0.with(port: endpoint.port) == endpoint })
      else { continue }
      let deadline = node.clock.advanced(by: 2 * node.responseTimeout)
      records[index].check = node.open(.ping, to: endpoint, for: .voterCheck, deadline: deadline)
    }
  }

  /// Takes the result of a dial, and returns the voter if it shows that its process has ended.
  mutating func handle(
    _ outcome: Result<MemberKey, JoinFailure>,
    of stream: StreamID,
    _ node: borrowing LocalNode
  ) -> MemberKey? {
    guard let index = records.firstIndex(where: { $0.check == stream }) else { return nil }
    records[index].check = nil
    let key = records[index].key
    return switch outcome {
    case .success(let other) where other != key: key
    case .failure(.refused) where node.configuration.fastDetection && !node.members.isLive(key): key
    case .success, .failure: nil
    }
  }
}
