/// What a node without UDP knows about the connections that carry its packets.
///
/// Each new peer costs such a node a handshake and memory. So where it may choose a member, it
/// chooses one of a few *contacts*. The contacts follow from the member list, and not from the open
/// connections, so that a connection that was needed once can become idle and close.
struct Connections: Sendable {
  /// The members that observe this node, and so get its heartbeats anyway.
  var observers: [MemberKey] = []
  /// How long packets have recently waited inside this process, for a dial or for a thread.
  private(set) var delay: TimeAmount = .zero

  /// The number of peers up to which a node connects to all of them.
  static var meshLimit: Int { 8 }
  /// The longest delay that counts, in intervals.
  static var delayLimit: Int { 32 }

  mutating func record(delay: TimeAmount, interval: TimeAmount) {
    self.delay = max(self.delay, min(delay, Self.delayLimit * interval))
  }

  /// Forgets a delay in twice its length, so that it outlasts the next one of that length.
  mutating func beginRound(interval: TimeAmount) { delay -= min(delay, interval.half) }
}

extension LocalNode {
  /// Whether this node prefers its contacts to other members.
  @inline(__always)
  var prefersContacts: Bool {
    configuration.sendsOverConnections && livePeerCount > Connections.meshLimit
  }

  /// The slots of this node's observers, and of the live members 1, 3, 9, 18, 36 … places after it.
  ///
  /// The observers lie anywhere on the circle, so the distances can end at a quarter of it.
  var contacts: [Int] {
    let circle = LiveSlots(on: Arc(excluding: key), in: members)
    var slots = connections.observers.compactMap(members.slot(of:)).filter(members.isLive)
    var distance = 1
    while distance <= circle.count / 4 {
      if !slots.contains(circle[distance - 1]) { slots.append(circle[distance - 1]) }
      distance *= distance < 9 ? 3 : 2
    }
    return slots
  }

  /// Returns the contacts through which a push continues after `hops`; nil for any members.
  ///
  /// A tree of contacts is deep, so a push that has used half of its hops takes a wide one.
  @inline(__always)
  func contacts(afterHops hops: UInt8) -> [Int]? {
    prefersContacts && 2 * Int(hops) < configuration.pushHopLimit ? contacts : nil
  }
}
