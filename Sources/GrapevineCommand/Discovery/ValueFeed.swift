internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Follows the values that the members have for a key, as the input of a command.
struct ValueFeed: Sendable {
  let node: Node
  let key: String
  let isJSON: Bool
  /// Until when an empty list may merely mean that the node hasn't met the other members yet.
  let settledAt: Instant
  /// Whether the node's seeds didn't answer, so that it gives no empty list until it has a peer.
  var needsPeer: Bool = false
  /// The length of the last list from before the node's restart, and its `remoteCount`.
  var previous: (count: Int, remoteCount: Int) = (0, 0)
  /// Tells the watcher the ``ValueList/remoteCount``, which it remembers across such a restart.
  var reportRemoteCount: @Sendable (Int) -> Void = { _ in }

  /// How long a change is delayed, so that related changes arrive in one list.
  private static let settlingTime: Duration = .milliseconds(200)
  /// The shortest time between two lists, and the pause after a failed roll call.
  private static let spacing: Duration = .seconds(1)
  /// The number of random members that a roll call samples.
  private static let rollCallSize: Int = 5

  /// Calls `report` with the first list that can be trusted, and then after changes.
  func follow(_ report: ([UInt8]) throws -> Void, warn: @escaping @Sendable (String) -> Void)
    async throws
  {
    let view = node.view(of: ClusterKey<[UInt8]>(key))
    await waitForFirstList(in: view, warn)
    let (wakeUps, alarm) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    async let _: Void = {
      for await _ in view { alarm.yield() }
      alarm.finish()
    }()
    async let _: Void = { for await _ in node.peerLists { alarm.yield() } }()
    let health = CommandHealth(
      "list",
      key,
      cure: "restore the network, or the other members",
      on: node
    )
    var (list, wasCutOff) = (ValueList(samples), false)
    var last: (bytes: [UInt8], at: Instant)?
    var timer: Task<Void, any Error>?
    defer { timer?.cancel() }
    for await _ in wakeUps {
      if let last {
        try? await sleep(until: max(last.at + Self.spacing, MachineClock.now + Self.settlingTime))
      }
      list.record(samples)
      list.prune(reachesMost: list.needsRollCall ? await callRoll() : false, now: MachineClock.now)
      // A node that is about to leave drops its own value, although its service may run on.
      guard node.status == .active, !node.localMember.isLeaving, !Task.isCancelled else { break }
      let problem = list.isCutOff ? "most members are silent, so the list keeps their values" : nil
      health.show(problem)
      if !exchange(&wasCutOff, with: list.isCutOff), let problem { warn(problem) }
      reportRemoteCount(list.remoteCount)
      let bytes = list.lines.sorted { $0.member.naturallyPrecedes($1.member) }
        .flatMap { "\($0.line)\n".utf8 }
      if bytes != last?.bytes {
        try report(bytes)
        last = (bytes, MachineClock.now)
      }
      let due = min(list.nextDue, list.needsRollCall ? MachineClock.now + Self.spacing : .never)
      timer?.cancel()
      guard due != .never else { continue }
      timer = Task { alarm.yield(try await sleep(until: due)) }
    }
  }

  private func sleep(until time: Instant) async throws {
    try await Task.sleep(for: time.duration(since: MachineClock.now))
  }

  /// Waits until the list is as long as before, or the node has had time to meet the members.
  private func waitForFirstList(
    in view: LiveView<[UInt8]>,
    _ warn: @escaping @Sendable (String) -> Void
  ) async {
    await withTaskGroup { group in
      group.addTask { _ = await view.first { $0.count >= max(1, previous.count) } }
      group.addTask { try? await waitForMembers(warn) }
      await group.next()
      group.cancelAll()
    }
  }

  private func waitForMembers(_ warn: (String) -> Void) async throws {
    try await sleep(until: previous.count > 0 ? MachineClock.now + ValueList.grace : settledAt)
    let needsPeer = needsPeer || node.metrics.detections.silence != 0
    var isCutOff: Bool {
      needsPeer && peers.isEmpty || 2 * peers.count(where: isRemote) < previous.remoteCount
    }
    let health = CommandHealth(
      "list",
      key,
      cure: "restore the network, or the other members",
      on: node
    )
    defer { withExtendedLifetime(health) {} }
    // A member that is gone again was only the temporary node of a command.
    while isCutOff, node.status == .active {
      let problem = "the node reaches too few members, so it gives no list"
      health.show(problem)
      warn(problem)
      for await _ in node.peerLists where !isCutOff { break }
      try await Task.sleep(for: ValueList.grace)
    }
  }

  /// Pings a sample of the live members, and returns whether most of them answer.
  private func callRoll() async -> Bool {
    let remote = peers.filter(isRemote)
    let peers = (remote.isEmpty ? peers : remote).shuffled().prefix(Self.rollCallSize)
    return await withTaskGroup(of: Bool.self) { group in
      for peer in peers { group.addTask { await answers(peer) } }
      defer { group.cancelAll() }
      return await group.filter(\.self).dropFirst(peers.count / 2).contains(true)
    }
  }

  private func answers(_ member: Member) async -> Bool {
    guard let paths = try? await node.reachabilityInTurn(of: member.name) else { return false }
    // A member that has restarted meanwhile was gone too.
    guard paths.id == member.id else { return false }
    return paths.packets != nil || paths.stream != nil || !paths.reachedBy.isEmpty
  }

  private var samples: [ValueList.Sample] {
    node.memberSummaries.map { member in
      let line = node.entry(of: key, member: member.name).map {
        self.line(for: $0.value, of: member)
      }
      return ValueList.Sample(
        id: member.id,
        state: state(of: member),
        isRemote: isRemote(member),
        line: line
      )
    }
  }

  private func isRemote(_ member: Member) -> Bool {
    !member.address.isLoopback && member.address.with(port: 0) != node.address.with(port: 0)
  }

  private var peers: [Member] { node.memberSummaries.filter { $0.isLive && !$0.isSelf } }

  private func state(of member: Member) -> ValueList.Sample.State {
    guard !member.hasLeft, !member.isLeaving else { return .left }
    guard member.isDown else { return .available }
    return [.exit, .history].contains(node.detection(of: member.id)) ? .exited : .silent
  }

  private func line(for value: [UInt8], of member: Member) -> String {
    guard isJSON else { return ByteText.formatted(value) }
    let fields: JSON = ["member": member.name, "key": key, "zone": member.zone]
    return fields.adding(value.fields).line
  }
}
