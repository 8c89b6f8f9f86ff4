/// Decides whether an unknown node belongs to this cluster, or only has a former member's address.
///
/// A node is admitted if its ``Introduction`` has this cluster's ID, if it vouches for this node,
/// or if it has this node as a seed and means it.
struct Admission: Sendable {
  /// This node's seeds.
  struct Seeds: Sendable {
    let endpoints: [Endpoint]
    /// The endpoints that a name or the program's source of seeds has given along with others.
    let lookedUp: [Endpoint]
    /// Whether the node is one of its own seeds, and not just by such a look-up.
    let listsItself: Bool
    /// Whether the node was started to be found: it has no seed but itself, and looks for none.
    let isFirstNode: Bool
  }

  /// Another cluster that still has this node's address as a seed.
  private struct Dispute: Sendable {
    let sender: MemberKey
    let introduction: Introduction
    let endsAt: Instant
  }

  /// Says whether an address is one of this host's; nil if the node admits all hosts.
  var isOwnHost: (@Sendable (Endpoint) -> Bool)?
  /// The cluster's ID; nil until the node has met a peer.
  private(set) var cluster: UInt64?
  /// The admitted nodes that may not be members yet, oldest first.
  private var admitted: [MemberKey] = []
  /// The seeds at which a member has run, with the hash of that member's seeds; 0 if unknown.
  private var predecessors: [Endpoint: UInt32] = [:]
  private var dispute: Dispute?
  /// The seeds from which a node of another cluster has last asked for an introduction.
  private(set) var takenSeeds: [Endpoint: (sender: MemberKey, askedAt: Instant)] = [:]
  /// In how many more rounds the observers are told the ID.
  private var announcementCount: Int = 0

  static var admittedLimit: Int { 64 }
  /// How long a dispute outlasts the other cluster's last attempt.
  static var disputeLifetime: TimeAmount { .seconds(300) }

  @inline(__always)
  func admits(host: Endpoint) -> Bool { isOwnHost?(host) != false }

  func knows(_ key: MemberKey, _ node: borrowing LocalNode) -> Bool {
    node.members.contains(key) || admitted.contains(key) || node.tombstones.find(key) != nil
      || Mutation.admitStrangers.isEnabled
  }

  func hasHadMember(at seed: Endpoint, _ node: borrowing LocalNode) -> Bool {
    predecessors[seed] != nil || node.lastName(at: seed) != nil
  }

  /// Returns what this node tells an unknown node at `address`, or else one that it vouches for.
  func introduction(
    to address: Endpoint?,
    _ seeds: Seeds,
    _ node: borrowing LocalNode
  ) -> Introduction {
    var introduction = Introduction()
    introduction.cluster = node.isVisitor(node.slot) ? nil : cluster
    introduction.seeds = SeedSample(seeds.endpoints)
    guard let address else {
      introduction.flags = .vouches
      return introduction
    }
    if !seeds.endpoints.contains(address) {
      introduction.predecessor = node.lastName(at: address).map(SeedSample.hash(name:)) ?? 0
    } else if let predecessor = predecessors[address] ?? node.lastName(at: address).map({ _ in 0 })
    {
      (introduction.flags, introduction.predecessor) = (.listsReceiver, predecessor)
    } else {
      introduction.flags = [.listsReceiver, .awaitsReceiver]
    }
    if seeds.lookedUp.contains(address) { introduction.flags.insert(.isLookedUp) }
    return introduction
  }

  /// Returns whether the sender of an introduction belongs to this cluster.
  func isRelated(
    _ other: Introduction,
    _ sender: MemberKey,
    at address: Endpoint,
    _ seeds: Seeds,
    _ node: borrowing LocalNode
  ) -> Bool {
    guard !wouldBridge(other, sender, node) else { return false }
    guard !other.flags.contains(.vouches), !knows(sender, node),
      other.cluster == nil || other.cluster != cluster
    else { return true }
    guard other.flags.contains(.listsReceiver) else {
      return seeds.isFirstNode && other.predecessor == SeedSample.hash(name: node.id.name)
    }
    let own = SeedSample(seeds.endpoints)
    if other.flags.contains(.awaitsReceiver) {
      let isOutdated =
        other.flags.contains(.isLookedUp) && Self.isForeign(other.seeds, at: address, seeds, node)
      return !isOutdated && !isDisputed(other.seeds, seeds, node)
    }
    // The seed has restarted, unless its own seeds lead elsewhere.
    let isAgreed = seeds.listsItself && !other.flags.contains(.isLookedUp)
    if isAgreed || node.configuration.label != nil { return true }
    // Otherwise this node's address proves nothing, because a DNS name of each cluster may list it.
    let (common, ownHash) = (own.common(with: other.seeds), SeedSample.hash(node.endpoint))
    let counts = [own.hashes.count, other.seeds.hashes.count].sorted()
    let isNested = common.count == counts[0] && 2 * common.count > counts[1]
    let isLiteral = seeds.lookedUp.isEmpty && !other.flags.contains(.isLookedUp)
    return seeds.isFirstNode || own == other.seeds || own.hash == other.predecessor
      || (isNested || isLiteral) && common.contains { $0 != ownHash }
      || isLiteral && own.extends(other.predecessor)
  }

  /// Returns whether this node is a visitor, and the sender is in another cluster than its first.
  ///
  /// A visitor that has lost all its peers may go on with another, since they may have restarted.
  func wouldBridge(_ other: Introduction, _ sender: MemberKey, _ node: borrowing LocalNode) -> Bool
  {
    guard let cluster, let theirs = other.cluster, theirs != cluster, node.isVisitor(node.slot)
    else { return false }
    let hasLostAll = node.livePeerCount == 0 && node.members.count + node.tombstones.count > 1
    return !hasLostAll && !knows(sender, node)
  }

  /// Returns whether a newcomer lacks most of our running seeds, and mostly has unknown ones.
  ///
  /// Its own address says nothing. Nor does one at which we have lost a member.
  private static func isForeign(
    _ newcomer: SeedSample,
    at address: Endpoint,
    _ seeds: Seeds,
    _ node: borrowing LocalNode
  ) -> Bool {
    let (own, slots) = (Set(seeds.endpoints), 0..<node.members.count)
    let peers = slots.filter { $0 != node.slot && node.members.isLive($0) && !node.isLeaving($0) }
    // A node that has just started can't tell yet which of its seeds run.
    let running = peers.isEmpty ? own : own.intersection(peers.map(node.members.endpoint(inSlot:)))
    let answers = running.subtracting([node.endpoint, address]).compactMap(newcomer.lists)
    guard 2 * answers.count(where: \.self) < answers.count else { return false }
    let live = Set(node.liveEndpoints.map(SeedSample.hash))
    let known = Set(own.union(slots.map(node.members.endpoint(inSlot:))).map(SeedSample.hash))
    let listed = newcomer.hashes.filter { $0 != SeedSample.hash(address) }
    return listed.count(where: live.contains) <= listed.count { !known.contains($0) }
  }

  /// Returns whether a newcomer's seeds are more like those of the other cluster than like ours.
  private func isDisputed(_ newcomer: SeedSample, _ seeds: Seeds, _ node: borrowing LocalNode)
    -> Bool
  {
    guard let dispute, node.clock < dispute.endsAt, dispute.introduction.cluster != cluster,
      !knows(dispute.sender, node), newcomer != SeedSample(seeds.endpoints)
    else { return false }
    let (theirs, ours) = (dispute.introduction.seeds, SeedSample(seeds.endpoints + [node.endpoint]))
    return newcomer == theirs
      || newcomer.common(with: theirs).count > newcomer.common(with: ours).count
  }
}

// MARK: Inputs
extension Admission {
  /// Records that the node at `address` belongs to this cluster, and takes the older of their IDs.
  mutating func admit(
    _ sender: MemberKey,
    _ other: Introduction,
    at address: Endpoint,
    _ seeds: Seeds,
    _ node: borrowing LocalNode
  ) {
    if !knows(sender, node) { admitted = admitted.suffix(Self.admittedLimit - 1) + [sender] }
    if seeds.endpoints.contains(address) {
      recordPredecessor(other.seeds.hash, at: address, seeds)
    }
    // An ID begins with the founder's generation, which is its start time by default.
    let fresh = node.id.generation << 22 | node.instance >> 42 | 1
    let oldest = [cluster, other.cluster].compactMap(\.self).min() ?? fresh
    if oldest != cluster, cluster != nil { announcementCount = 3 }
    cluster = oldest
  }

  mutating func refuse(_ sender: MemberKey, _ other: Introduction, now: Instant) {
    guard other.cluster != nil, other.flags.contains(.listsReceiver) else { return }
    let end = now.advanced(by: Self.disputeLifetime)
    dispute = Dispute(sender: sender, introduction: other, endsAt: end)
  }

  /// Records that an unknown node has asked for an introduction, as it does after each heartbeat.
  mutating func recordQuestion(
    of sender: MemberKey,
    at source: Endpoint,
    _ seeds: Seeds,
    now: Instant
  ) {
    guard seeds.endpoints.contains(source), !seeds.lookedUp.contains(source) else { return }
    takenSeeds = takenSeeds.filter { seeds.endpoints.contains($0.key) }
    takenSeeds[source] = (sender, now)
  }

  /// Remembers a member that has run at a seed's address, for longer than its tombstone lasts.
  mutating func prepareDial(of seed: Endpoint, _ seeds: Seeds, _ node: LocalNode) {
    guard predecessors[seed] == nil,
      node.lastName(at: seed) != nil || node.tombstones.contains(at: seed)
    else { return }
    recordPredecessor(0, at: seed, seeds)
  }

  private mutating func recordPredecessor(_ hash: UInt32, at seed: Endpoint, _ seeds: Seeds) {
    predecessors[seed] = hash
    guard predecessors.count > seeds.endpoints.count else { return }
    let listed = Set(seeds.endpoints)
    predecessors = predecessors.filter { listed.contains($0.key) }
  }

  /// Returns whether to tell the observers the ID in this round.
  mutating func takeAnnouncement() -> Bool {
    defer { announcementCount = max(0, announcementCount - 1) }
    return announcementCount > 0
  }
}

extension LocalNode {
  /// Returns the name of a member at an address, or else of the last lost one.
  fileprivate func lastName(at address: Endpoint) -> String? {
    let slot = (0..<members.count).last { members.endpoint(inSlot: $0) == address }
    return slot.map { members.id(inSlot: $0).name } ?? tombstones.lost.name(at: address)
  }
}
