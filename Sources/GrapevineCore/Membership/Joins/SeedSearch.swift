/// Decides when a node with seeds has found its cluster, or may found one.
///
/// It has found the cluster when a live member's hello shows no ``Isolation``. It may found one if
/// it is among its seeds, has tried the others, is refused by none, and most of them have answered.
struct SeedSearch: Sendable {
  enum Phase: Sendable {
    case withoutSeeds, searching, joined, founded
  }

  private(set) var phase: Phase = .withoutSeeds
  /// What the last peers have said about themselves, oldest first.
  private var hellos: [(peer: MemberKey, isolation: Isolation?)] = []
  /// Whether a peer was still contacting its seeds, so that its list of members was incomplete.
  private var hasMetNewcomer: Bool = false
  /// The member whose hello has ended the search.
  private(set) var finder: MemberKey?
  /// Whether a refusal counts even after the node has met a peer.
  private var heedsRefusals: Bool = false
  /// Whether the node's locks wait for the search.
  var isAwaited: Bool = false
  private var nextPingAt: Instant = .zero
  /// The peer that the engine should also ask in a packet, in case TCP is blocked.
  var askedPeer: MemberKey?

  private static var helloLimit: Int { 16 }
  /// The most intervals between two pings, if the node's work waits for them and if it doesn't.
  private static var pingGapLimit: (stopped: Int, working: Int) { (4, 120) }

  var isActive: Bool { phase == .searching }

  mutating func begin(heedsRefusals: Bool) {
    if phase == .withoutSeeds { (phase, self.heedsRefusals) = (.searching, heedsRefusals) }
  }

  /// Records what a peer says about itself in a hello, or in an ack with an introduction.
  mutating func recordHello(of peer: MemberKey, _ signal: Signal?) {
    let isolation: Isolation? = if case .isolation(let value) = signal { value } else { nil }
    hellos = hellos.filter { $0.peer != peer }.suffix(Self.helloLimit - 1)
    hellos.append((peer, isolation))
    if isolation == .starting { hasMetNewcomer = true }
  }

  /// Returns why the node may not found a cluster; nil if it may, or doesn't search.
  func obstacle(_ seeds: SeedList, _ node: LocalNode) -> SearchObstacle? {
    guard isActive else { return nil }
    guard seeds.isKnown else { return .untried }
    let endpoints = seeds.endpoints.map { $0 == seeds.bound ? node.endpoint : $0 }
    let known = node.liveEndpoints
    let others = endpoints.filter { !known.contains($0) }.map { seeds.contacts[$0]?.outcome }
    if heedsRefusals || node.livePeerCount == 0, others.contains(where: { $0?.isRefusal == true }) {
      return .refused
    }
    // The seed may be wrong about that, and its cluster may have a leader.
    if others.contains(.failed(.otherCluster)) { return .refused }
    if isolations(node).contains(.blocked) { return .blockedPeer }
    if others.contains(nil) { return .untried }
    guard seeds.isComplete else { return .unresolved }
    guard haveMostAnswered(seeds, node) else { return .silent }
    // Debian resolves a host's own name to this address, where a node may not listen.
    let ownName = Endpoint(ipv4: 0x7F00_0101, port: seeds.bound?.port ?? node.endpoint.port)
    let isNamed =
      seeds.addresses.contains { seeds.resolved[$0] == [ownName] }
      && seeds.contacts[ownName]?.outcome == .failed(.refused)
    return endpoints.contains(node.endpoint) || others.contains(.isSelf) || isNamed
      ? nil : .unlisted
  }

  /// Returns whether the hosts of most seeds have answered; half of them may be cut off.
  private func haveMostAnswered(_ seeds: SeedList, _ node: LocalNode) -> Bool {
    let known = node.liveEndpoints
    let endpoints = Set(
      seeds.endpoints.map {
        $0 == seeds.bound || seeds.contacts[$0]?.outcome == .isSelf ? node.endpoint : $0
      }
    )
    let answered = endpoints.filter {
      known.contains($0) || seeds.contacts[$0]?.outcome?.isAnswer == true
    }
    let nameCount = seeds.addresses.count { seeds.endpoints(of: $0).isEmpty }
    return 2 * answered.count > endpoints.count + nameCount || Mutation.seedsMayBeSilent.isEnabled
  }

  /// Returns whether all seeds are newcomers too, which may yet bring this node to its cluster.
  func awaitsPeers(_ seeds: SeedList, _ node: LocalNode) -> Bool {
    let heard = isolations(node)
    return !heard.isEmpty && heard.allSatisfy { $0 == .starting || $0 == .unopposed }
      && obstacle(seeds, node) == .unlisted
  }

  /// Returns what this node says about itself in a hello.
  func isolation(_ seeds: SeedList, isStarting: Bool, _ node: LocalNode) -> Isolation? {
    guard isActive else { return isStarting ? .starting : nil }
    return switch obstacle(seeds, node) {
    case .refused: .blocked
    case .unresolved, .unlisted:
      node.configuration.stopsInMinority || node.isVisitor(node.slot)
        || !haveMostAnswered(seeds, node)
        ? .searching : .unopposed
    case .untried where isStarting: .starting
    case .blockedPeer, .untried, .silent, nil: .searching
    }
  }

  /// Ends the search if it can, and otherwise asks a peer whether its own search has ended.
  ///
  /// - Returns: When to call this again.
  mutating func advance(_ seeds: SeedList, _ node: inout LocalNode) -> Instant {
    guard isActive, node.phase == .active else { return .never }
    // Nodes may list only each other as seeds. Any one of them may be waiting for a further seed.
    func isUnopposed() -> Bool {
      if hasMetNewcomer, node.clock.since(node.startedAt) < 3 * node.interval { return false }
      let peers = node.livePeers.filter { node.members.slot(of: $0).map(node.isVisitor) == false }
      let heard = hellos.filter { peers.contains($0.peer) }.map(\.isolation)
      return heard.count >= max(1, min(peers.count, Self.helloLimit / 2))
        && (heard + [isolation(seeds, isStarting: false, node)]).allSatisfy { $0 == .unopposed }
    }
    if let hello = hellos.first(where: { $0.isolation == nil && node.members.isLive($0.peer) }) {
      (phase, hellos, finder) = (.joined, [], hello.peer)
    } else if obstacle(seeds, node) == nil || isUnopposed() {
      (phase, hellos) = (.founded, [])
    } else if node.livePeerCount > 0 {
      if node.clock >= nextPingAt { ping(&node) }
      return nextPingAt
    }
    return .never
  }

  private func isolations(_ node: LocalNode) -> [Isolation?] {
    hellos.filter { node.members.isLive($0.peer) }.map(\.isolation)
  }

  /// Exchanges hellos with a random peer, or with one whose hello is missing or the oldest.
  private mutating func ping(_ node: inout LocalNode) {
    let limit =
      node.configuration.stopsInMinority || isAwaited
      ? Self.pingGapLimit.stopped : Self.pingGapLimit.working
    let gap = min(node.clock.since(node.startedAt).eighth, limit * node.interval)
    nextPingAt = node.clock.advanced(by: max(gap, node.interval.half))
    let unheard = node.livePeers.first { peer in !hellos.contains { $0.peer == peer } }
    let oldest = (unheard ?? hellos.first { node.members.isLive($0.peer) }?.peer).flatMap {
      node.members.slot(of: $0)
    }
    guard let slot = (node.random.chance(1, outOf: 2) ? oldest : nil) ?? node.anyLiveMember()
    else { return }
    askedPeer = node.members.key(inSlot: slot)
    guard node.streams.outboundCount < node.configuration.joinStreamLimit else { return }
    let deadline = node.clock.advanced(by: 2 * node.responseTimeout)
    _ = node.open(.ping, to: slot, for: .announcement, deadline: deadline)
  }
}

extension LocalNode {
  /// The addresses of all live members, including this node.
  var liveEndpoints: Set<Endpoint> {
    Set((0..<members.count).filter { members.isLive($0) }.map(members.endpoint(inSlot:)))
  }
}

extension JoinOutcome {
  /// Whether the outcome shows that no member which this node can't see runs at the address.
  fileprivate var isAnswer: Bool {
    if case .joined = self {
      true
    } else {
      self == .failed(.refused) || self == .failed(.notGrapevine)
    }
  }

  fileprivate var isRefusal: Bool {
    switch self {
    // Another kind of server says nothing about the cluster.
    case .joined, .isSelf, .failed(.notGrapevine): false
    case .failed(let failure): !failure.isNoResponse
    case .full: true
    }
  }
}
