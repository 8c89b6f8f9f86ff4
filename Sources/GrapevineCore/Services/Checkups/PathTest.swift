/// Tests the paths to this node's next few members with pings, full packets and streams.
struct PathTest: Sendable {
  private(set) var paths: [MemberReport.Path] = []
  private(set) var nextDue: Instant
  let sequence: SequenceNumber
  private var streams: [(id: StreamID, peer: MemberKey)] = []
  /// The peers whose first ack took so long that a stream, with its two round trips, can't answer.
  private var distantPeers: [MemberKey] = []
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
    if step == Self.stepLimit / 2 - 1 {
      distantPeers = paths.filter { $0.ackCount == 0 }.map(\.peer)
    }
    if step == Self.stepLimit { countDistantConnections(node) }
    if step == Self.stepLimit || step >= Self.sendingSteps && paths.allSatisfy({ $0.faults == [] })
    {
      end(&node)
      return true
    }
    for index in paths.indices {
      guard let slot = node.members.slot(of: paths[index].peer) else { continue }
      if Self.dialingSteps.contains(step), !paths[index].carriesStreams {
        let deadline = node.clock.advanced(by: Self.stepLimit * Self.stepLength)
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

  /// Takes a connection as proof of a path that is too long for the stream's answer.
  ///
  /// The peer must have sent an ack, because the kernel also accepts for a paused process.
  private mutating func countDistantConnections(_ node: LocalNode) {
    for (id, peer) in streams where distantPeers.contains(peer) {
      guard let session = node.streams.find(id), session.phase != .connecting else { continue }
      update(pathTo: peer) { if $0.ackCount > 0 { $0.carriesStreams = true } }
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
