internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Follows the values that the available members have for a key, as the input of a command.
struct ValueLists: Sendable {
  let node: Node
  let key: String
  let isJSON: Bool
  /// Until when an empty list may merely mean that the node hasn't met the other members yet.
  let settledAt: Instant
  /// Whether it may mean so for as long as the node is alone, because its seeds didn't answer.
  var needsPeer: Bool = false
  /// The length of the last list from before the node's restart.
  var previousCount: Int = 0

  /// How long the other members take to arrive if the first peer has only just started too.
  private static let meetingTime: Duration = .seconds(2)

  /// Calls `report` with the first list that can be trusted, and then after each change.
  func follow(_ report: ([UInt8]) throws -> Void) async throws {
    let view = node.view(of: ClusterKey<[UInt8]>(key))
    await withTaskGroup { group in
      group.addTask { _ = await view.first { $0.count >= max(1, previousCount) } }
      group.addTask {
        _ = await view.first { !$0.isEmpty }
        try? await Task.sleep(for: Self.meetingTime)
      }
      group.addTask { try? await waitUntilSettled() }
      await group.next()
      group.cancelAll()
    }
    for await snapshot in view {
      // A node that is about to leave drops its own value, although its service may run on.
      guard node.status == .active, !node.localMember.isLeaving, !Task.isCancelled else { break }
      let items = snapshot.sorted { $0.member.name.naturallyPrecedes($1.member.name) }
      try report(items.flatMap { "\(line(for: $0))\n".utf8 })
    }
  }

  private func waitUntilSettled() async throws {
    try await Task.sleep(for: settledAt.duration(since: MachineClock.now))
    // A member that is gone again was only the temporary node of a command.
    while needsPeer, node.liveMemberCount == 1, node.status == .active {
      for await peers in node.peerLists where peers.count > 1 { break }
      try await Task.sleep(for: Self.meetingTime)
    }
  }

  private func line(for item: LiveView<[UInt8]>.Item) -> String {
    guard isJSON else { return ByteText.formatted(item.value) }
    let fields: JSON = ["member": item.member.name, "key": key, "zone": item.zone]
    return fields.adding(item.value.fields).printableLine
  }
}
