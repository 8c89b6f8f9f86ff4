// Tells the driver which problems the engine's state shows. None of this changes the protocol.
extension Engine {
  /// The problems that no event announces, because they only show over time.
  package var suspectedProblems: [Problem] {
    guard node.phase == .active else { return [] }
    var problems =
      zoneProblems + takenSeedProblems + lostSeedProblems + silentSeedProblems
      + queries.checkups.crashes.problems(now: node.clock)
    for observation in detector.observations {
      let isLossy = observation.pings.showsLoss(now: node.clock, interval: node.interval)
      guard isLossy || liveness.failsToConnect(to: observation.key) && !observation.isSuspected,
        let slot = node.members.slot(of: observation.key)
      else { continue }
      let cause =
        isLossy
        ? "many packets between this node and the member are lost"
        : "this node hears the member, but can't connect to it"
      problems.append(
        Problem(isLossy ? .loss : .tcp, node.members.id(inSlot: slot).name, cause: cause)
      )
    }
    return problems
  }

  /// The seeds at which a node answers that hasn't become a member.
  private var takenSeedProblems: [Problem] {
    guard !admission.takenSeeds.isEmpty else { return [] }
    return heartbeats.seeds.filter { seed in
      guard let (sender, askedAt) = admission.takenSeeds[seed] else { return false }
      return node.clock.since(askedAt) < .seconds(60) && !admission.knows(sender, node)
    }.map { seed in
      Problem(
        .down,
        "\(seed)",
        cause: "a node of another cluster has this seed's address",
        cure: "remove the seed; only if that node belongs here, give it a member as a seed"
      )
    }
  }

  /// Whether a live member runs on another host.
  package var hasDistantPeer: Bool {
    let host = node.endpoint.with(port: 0)
    return (0..<memberCount).contains {
      node.members.isLive($0) && node.members.endpoint(inSlot: $0).with(port: 0) != host
    }
  }

  /// The members that were lost at the seeds' addresses; a lone node has a problem of its own.
  private var lostSeedProblems: [Problem] {
    let missing = heartbeats.seeds.filter { node.members.liveCount(at: $0) == 0 }
    guard !missing.isEmpty, hasPeers(atLeast: 1) else { return [] }
    let down = node.members.departed.filter { node.members.isDown($0) && node.isResident($0) }
      .map { (name: node.members.id(inSlot: $0).name, endpoint: node.members.endpoint(inSlot: $0)) }
    let lost = node.tombstones.lost.addresses.map { ($0.name, $0.endpoint) } + down
    return missing.compactMap { seed in lost.last { $0.1 == seed }?.0 }.map { name in
      Problem(
        .down,
        name,
        cause: "the member is a seed, and is still missing",
        cure: "restart it, check the network, or remove it from the seeds"
      )
    }
  }

  /// The seeds whose hosts have never answered, and may have a cluster of their own.
  private var silentSeedProblems: [Problem] {
    let (seeds, silent) = (joins.joining.seeds, [JoinFailure.timedOut, .unreachable, .closed])
    guard hasPeers(atLeast: 1), !node.isVisitor(node.slot) else { return [] }
    return heartbeats.seeds.filter { seed in
      guard case .failed(let failure)? = seeds.contacts[seed]?.outcome else { return false }
      // A look-up may list an address that was given up a moment ago.
      return silent.contains(failure) && node.members.liveCount(at: seed) == 0
        && !admission.hasHadMember(at: seed, node) && admission.takenSeeds[seed] == nil
        && !seeds.lookedUp.contains(seed)
    }.map { seed in
      Problem(
        .down,
        "\(seed)",
        cause: "this seed has never answered",
        cure: "start its host, check the network, or remove it from the seeds"
      )
    }
  }

  /// The names of the members that have expired after they fell silent, and haven't returned.
  package var missingNames: [String] {
    let lost = node.tombstones.lost.addresses.filter(\.wasSilent).map(\.name)
    return Set(lost).filter { node.members.key(named: $0) == nil }.sorted()
  }

  mutating func recordCrash(inSlot slot: Int) {
    if node.isResident(slot) {
      queries.checkups.crashes.record(node.members[slot], now: node.clock)
    }
  }

  private var zoneProblems: [Problem] {
    guard node.usesZones, let circles = node.members.zones?.circles,
      circles[0].isZoneless || Set(circles.map(\.zone?.plainSpelling)).count < circles.count
    else { return [] }
    let members = circles.sorted { $0.count(in: node.members) > $1.count(in: node.members) }
      .flatMap { circle in
        // A few members stand for a zone, so that a review costs little in a large cluster.
        (circle.members ?? []).prefix(Self.zoneSampleSize).compactMap(node.members.slot(of:))
          .filter(node.isResident).map { (node.members.id(inSlot: $0).name, circle.zone ?? "") }
      }
    return Diagnosis.zoneProblems(among: members)
  }

  private static var zoneSampleSize: Int { 8 }

  package mutating func takeStrangers() -> [Stranger] {
    exchange(&queries.checkups.strangers, with: [])
  }

  package func address(of stream: StreamID) -> Endpoint? { node.streams.find(stream)?.endpoint }

  package func hasLiveMember(at address: Endpoint) -> Bool {
    (0..<memberCount).contains {
      node.members.endpoint(inSlot: $0) == address && node.members.isLive($0)
    }
  }

  /// Returns whether so many other members are live; a visitor, such as the doctor, doesn't count.
  package func hasPeers(atLeast count: Int) -> Bool {
    var missing = count
    for slot in 0..<memberCount where slot != node.slot && node.members.isLive(slot) {
      if !node.isVisitor(slot) { missing -= 1 }
      if missing <= 0 { break }
    }
    return missing <= 0
  }

  /// Whether the node has no peers, or only some that may not be the cluster of its seeds.
  package var isAlone: Bool {
    guard hasPeers(atLeast: 1) else { return true }
    guard let obstacle = searchObstacle else { return false }
    // Without TCP, the search goes on although a seed has become a member.
    return obstacle != .unlisted || !heartbeats.seeds.contains(where: hasLiveMember(at:))
  }

  /// Whether the node has seeds but no peers, and members have expired while they were down.
  package var hasLostItsCluster: Bool {
    node.phase == .active && node.tombstones.lost.count > 0 && !heartbeats.seeds.isEmpty
      && !hasPeers(atLeast: 1)
  }

  /// Returns whether the condition that an event has announced still holds.
  package func stillShows(_ event: EngineEvent, now: Instant) -> Bool {
    func record(_ id: MemberID) -> MemberRecord? {
      node.members.slot(of: MemberKey(id)).map { node.members[$0] }
    }
    func current(_ status: MajorityStatus) -> MajorityStatus? {
      majorities(now: now).first { $0.ring == status.ring }
    }
    return switch event {
    case .superseded: true
    case .mute: detector.muteCheck.isMute
    case .answersByStreamOnly(let id):
      detector.observations.contains { $0.key == MemberKey(id) && $0.pings.showsOnlyStreams }
    case .addressShared(let id, _):
      record(id).map { $0.isLive && $0.endpoint == node.endpoint } == true
    case .heardButNotReached(let id, let address, _):
      record(id).map { $0.status.state != .left && $0.endpoint == address } == true
        && names.addressChecks.isUnreachable(MemberKey(id), now: now, interval: node.interval)
    case .stateRefused(let id, _):
      record(id).map { $0.isLive && $0.state.version < $0.announcedVersion }
        ?? node.members.hasReportedLimit
    case .detail(.behind(let stall)):
      replication.stalls(node).contains { $0.member == stall.member }
    case .detail(.minority): minority.isInMinority
    case .detail(.majority(let status)):
      current(status).map {
        $0.state == .missing && $0.obstacle == status.obstacle && $0.goesOn == status.goesOn
      } == true
    case .detail(.majorityMistake(let mistake, let status)):
      current(status)?.mistakes.contains(mistake) == true
    case .detail(.crowdedZone(let zone, let status)): current(status)?.crowdedZone == zone
    default: false
    }
  }
}
