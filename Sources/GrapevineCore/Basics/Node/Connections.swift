/// What a node without UDP knows about the connections that carry its packets.
///
/// Each new peer costs such a node a handshake and memory. So where it may choose a member, it
/// chooses one of a few *contacts*. The contacts follow from the member list, and not from the open
/// connections, so that a connection that was needed once can become idle and close.
struct Connections: Sendable {
  /// The members that observe this node, and so get its heartbeats anyway.
  var observers: [MemberKey] = []
  /// A member that gets a heartbeat in the next round, because the usual peers may not suffice.
  var extraPeer: MemberKey?
  /// The relay that last reached any member; in a network with a hub, it reaches them all.
  var lastRelay: MemberKey?
  /// The address from which a packet has come on another member's behalf, since the last round.
  ///
  /// That relay may be the only member that this node reaches, so it gets a heartbeat.
  var relayAddress: Endpoint?
  /// Until when this node counts as a relay, which some peers may need for all their updates.
  var relaysUntil: Instant = .zero
  /// How long packets have recently waited inside this process, for a dial or for a thread.
  private(set) var delay: TimeAmount = .zero

  /// The number of peers up to which a node connects to all of them.
  static var meshLimit: Int { 8 }
  /// The longest delay that counts, in intervals.
  static var delayLimit: Int { 32 }

  /// The number of intervals for which a peer may lack the same update before it counts as stalled.
  static var stallLimit: Int { 8 }

  /// Returns how many places after a node its contacts lie: 1, 3, 9, 18, 36 and so on.
  ///
  /// The observers lie anywhere on the circle, so the distances can end at a quarter of it.
  static func distances(among peerCount: Int) -> [Int] {
    sequence(first: 1) { $0 * ($0 < 9 ? 3 : 2) }.prefix { $0 <= peerCount / 4 }
  }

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

  /// The slots of a few live members after this node in its zone, and of its observers.
  var contacts: [Int] {
    let circle = nearPeers
    let after = Connections.distances(among: circle.count).map { circle[$0 - 1] }
    let observers = connections.observers.compactMap(members.slot(of:))
    return after + observers.filter { members.isLive($0) && !after.contains($0) }
  }

  /// Returns the contacts through which a push continues after `hops`; nil for any members.
  ///
  /// A tree of contacts is deep, so a push that has used half of its hops takes a wide one.
  @inline(__always)
  func contacts(afterHops hops: UInt8) -> [Int]? {
    prefersContacts && 2 * Int(hops) < configuration.pushHopLimit ? contacts : nil
  }
}
