/// Tests the paths to this node's next few members with pings, full packets and streams.
struct PathTest: Sendable {
  private(set) var paths: [MemberReport.Path] = []
  private(set) var nextDue: Instant
  let sequence: SequenceNumber
  private var streams: [(id: StreamID, peer: MemberKey)] = []
  /// The step at which each peer's first ack had arrived.
  private var firstAckSteps: [MemberKey: Int] = [:]
  private var step: Int = 0

  /// Each member tests this many paths, and as many lead to it.
  private static var peerCount: Int { 3 }
  private static var stepLength: TimeAmount { .milliseconds(50) }
  private static var stepLimit: Int { 40 }
  /// The first steps, each of which sends a few pings and one full packet.
  private static var sendingSteps: Int { 8 }
  private static var pingsPerStep: Int { 4 }
  /// The steps that open a stream; TCP itself would wait a second after a lost packet.
  private static var dialingSteps: [Int] { [0, 8, 16] }

  init(at start: Instant, _ node: inout LocalNode) {
    (sequence, nextDue) = (node.expectAck(for: .checkup), max(start, node.clock))
    guard node.phase == .active, node.isResident(node.slot) else { return }
    for slot in LiveSlots(on: Arc(excluding: node.key), of: .all, in: node.members) {
      if node.isResident(slot) { paths.append(.init(to: node.members.key(inSlot: slot))) }
      if paths.count == Self.peerCount { break }
    }
  }

  /// Takes the next step, and returns whether the test is over.
  mutating func advance(_ node: inout LocalNode) -> Bool {
    defer { (step, nextDue) = (step + 1, node.clock.advanced(by: Self.stepLength)) }
    for path in paths where path.ackCount > 0 && firstAckSteps[path.peer] == nil {
      firstAckSteps[path.peer] = step
    }
    if step == Self.stepLimit { allowForDistance(node) }
    if step == Self.stepLimit || step >= Self.sendingSteps && paths.allSatisfy({ $0.faults == [] })
    {
      end(&node)
      return true
    }
    for index in paths.indices {
      guard let slot = node.members.slot(of: paths[index].peer) else { continue }
      if Self.dialingSteps.contains(step), !paths[index].carriesStreams {
        let deadline = node.clock.advanced(by: 2 * Self.stepLimit * Self.stepLength)
        streams.append(
          (node.open(.ping, to: slot, for: .checkup, deadline: deadline), paths[index].peer)
        )
      }
      guard step < Self.sendingSteps else { continue }
      for _ in 0..<Self.pingsPerStep where node.ping(slot, sequence) { paths[index].pingCount += 1 }
      // On a connection, a segment that is too large would hold up all later packets.
      if node.configuration.sendsOverConnections { paths[index].carriesLargePackets = true }
      guard !paths[index].carriesLargePackets else { continue }
      let request = Inquiry.Request.echo(Echo(packetSize: node.configuration.maximumPacketSize))
      node.send(request, sequence, to: node.members.endpoint(inSlot: slot))
    }
    return false
  }

  /// Keeps answers that can't have arrived yet from counting as lost.
  ///
  /// A stream's answer takes two round trips, so on a long path its connection counts. That needs
  /// an ack, because the kernel also accepts for a paused process.
  private mutating func allowForDistance(_ node: LocalNode) {
    for (index, path) in paths.enumerated() {
      guard let roundTrip = firstAckSteps[path.peer], 2 * roundTrip >= step else { continue }
      let dueCount = (step - roundTrip + 1) * Self.pingsPerStep
      paths[index].pingCount = min(path.pingCount, max(path.ackCount, dueCount))
      let sessions = streams.filter { $0.peer == path.peer }.compactMap { node.streams.find($0.id) }
      if sessions.contains(where: { $0.phase != .connecting }) {
        paths[index].carriesStreams = true
      }
    }
  }

  func end(_ node: inout LocalNode) {
    node.acks.remove(sequence)
    for stream in streams { node.streams.close(stream.id, .abort) }
  }

  mutating func update(pathTo peer: MemberKey, _ change: (inout MemberReport.Path) -> Void) {
    if let index = paths.firstIndex(where: { $0.peer == peer }) { change(&paths[index]) }
  }
}

extension MemberReport.Path {
  /// What the test has found; lost pings make the other results meaningless.
  var faults: [Problem.Kind] {
    guard ackCount > 0 else { return [carriesStreams ? .udp : .unreachable] }
    guard 8 * (pingCount - ackCount) < pingCount else { return [.loss] }
    return (carriesStreams ? [] : [.tcp]) + (carriesLargePackets ? [] : [.mtu])
  }
}

extension LocalNode {
  /// Returns whether a member is neither a visitor nor about to leave.
  func isResident(_ slot: Int) -> Bool { !isVisitor(slot) && !isLeaving(slot) }
}
