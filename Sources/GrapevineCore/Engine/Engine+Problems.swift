// Tells the driver which problems the engine's state shows. None of this changes the protocol.
extension Engine {
  /// The problems that no event announces, because they only show over time.
  package var suspectedProblems: [Problem] {
    guard node.phase == .active else { return [] }
    var problems = zoneProblems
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
    case .damped: detector.damping.isActive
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
