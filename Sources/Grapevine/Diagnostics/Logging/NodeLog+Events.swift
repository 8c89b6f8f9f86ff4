import GrapevineCore

// Turns the engine's events into log records and problems.
extension NodeLog {
  /// Adds the record for an engine event, if it has one; call this under the engine's lock.
  func collect(_ event: EngineEvent) {
    switch event {
    case .member(let event): collect(event)
    case .joinFinished(_, .joined(let id)): append(.info, "joined", ["through": "\(id)"])
    case .joinFinished(_, .isSelf): append(.debug, "an address led to this node itself", [:])
    // The caller that started the join logs the failure, because it knows the address.
    case .joinFinished(_, .failed), .joinFinished(_, .full), .joining: break
    case .leaveFinished(let asked, let acknowledged):
      append(.info, "left", ["asked": "\(asked.count)", "acknowledged": "\(acknowledged.count)"])
    case .replicationFinished(_, let missing):
      guard !missing.isEmpty else { break }
      append(
        .debug,
        "a version was not replicated to all members in time",
        ["missing": "\(missing.count)"]
      )
    case .replicationUnheard: break
    case .reachabilityChecked(_, let found):
      append(.debug, "checked whether a member can be reached", ["found": "\(found)"])
    case .answersByStreamOnly(let id):
      begin(
        .init(.udp, id.name),
        event,
        .warning,
        "packets do not get through, streams do",
        ["member": "\(id)"]
      )
    case .wasPaused(let duration):
      append(.warning, "the process did not run for a while", ["duration": duration.readable])
      let problem = Problem(
        .stalls,
        cause: "the process has stalled, last for at least \(duration.readable)"
      )
      problems.record(problem, duration >= .seconds(3) ? .recurring : .repeated)
    case .superseded(let winner, let address):
      begin(
        .init(.name, winner.name),
        event,
        .error,
        "another process has this name: this node has stopped for good",
        [
          "rival": "\(winner)", "at": "\(address)",
          "fix": "give each process its own name, then restart this one",
        ]
      )
    case .generationRaised(let id):
      append(.info, "took a higher generation than a previous instance", ["now": "\(id)"])
    case .moved(let address):
      append(.info, "the advertised address changed", ["now": "\(address)"])
    case .addressShared, .heardButNotReached, .mute(true): collectUnreachable(event)
    case .mute(false): append(.info, "members hear this node again", [:])
    case .message(.missed(let count, let topic, let id)):
      append(.info, "missed broadcasts", ["member": "\(id)", "topic": topic, "missed": "\(count)"])
    case .detail(let detail): collect(detail)
    case .peerChanged, .lockGranted, .lockLost, .lockQueued, .message: break
    case .stateRefused(let id, let limit):
      begin(
        .init(.limit, id.name),
        event,
        .warning,
        "state was refused",
        ["member": "\(id)", "limit": limit]
      )
    }
  }

  /// Logs a problem that lasts for as long as the engine shows the event's condition.
  private func begin(
    _ key: ProblemList.Key,
    _ event: EngineEvent,
    _ level: LogLevel,
    _ message: String,
    _ fields: KeyValuePairs<String, String>
  ) {
    record(key, .lasting, level, message, fields) { $0.stillShows(event, now: $1) }
  }

  private func collectUnreachable(_ event: EngineEvent) {
    switch event {
    case .addressShared(let id, let address):
      begin(
        .init(.address, id.name, variant: "shared"),
        event,
        .error,
        "another member advertises this node's address, so neither can be reached by all",
        [
          "member": "\(id)", "address": "\(address)",
          "fix": "set `advertise` on each to an address that others can reach",
        ]
      )
    case .heardButNotReached(let id, let address, let source):
      begin(
        .init(.address, id.name),
        event,
        .error,
        "a member is heard, but can't be reached at the address that it advertises",
        [
          "member": "\(id)", "address": "\(address)", "source": "\(source)",
          "fix": "set `advertise` on that member to an address that others can reach",
        ]
      )
    case .mute(true):
      begin(
        .init(.unreachable),
        event,
        .warning,
        "no member hears this node: it is down for them until they do",
        ["fix": "open its port for UDP and TCP, both ways"]
      )
    default: break
    }
  }

  private func collect(_ detail: Detail) {
    switch detail {
    case .down(let id, let detection):
      let fields: KeyValuePairs = ["member": "\(id)", "by": detection.name]
      append(detection == .history ? .info : .warning, "member is down", fields)
    case .founded: append(.info, "founded a cluster", [:])
    case .minority, .regainedContact, .pair, .majority, .majorityMistake, .crowdedZone:
      collectMajority(detail)
    case .behind(let stall):
      begin(
        .init(.behind, stall.member.name),
        .detail(detail),
        .warning,
        "a member's changes don't arrive",
        ["member": "\(stall.member)", "reason": stall.reason.rawValue, "fix": stall.reason.fix]
      )
    case .losesLargePackets(let id):
      record(
        .init(.mtu, id.name),
        .recurring,
        .warning,
        "large packets do not get through, small ones do",
        [
          "member": "\(id)",
          "fix": "lower `gossip.maximumPacketSize` on all nodes, or mend the MTU",
        ]
      )
    case .suspected, .refuted, .changed, .announced, .leaseRenewed: break
    }
  }

  private func collectMajority(_ detail: Detail) {
    switch detail {
    case .minority(let answers, let members):
      begin(
        .init(.minority),
        .detail(detail),
        .warning,
        "most members don't answer: this node isn't ready until they do",
        [
          "answers": "\(answers)", "members": "\(members)",
          "fix":
            "restore the network or those members, or else restart the remaining nodes together",
        ]
      )
    case .regainedContact: append(.info, "enough members answer again", [:])
    case .pair(let first):
      append(
        .warning,
        "there are only two voters: all locks stop if the host of the first one dies",
        [
          "first": first,
          "fix": "add a third node, or set gossip.minorityWait to allow two holders in a partition",
        ]
      )
    case .majority(let status) where status.state == .reached:
      append(.info, "reached a majority", ["ring": status.ring])
    case .majority(let status): collectMissing(status)
    case .majorityMistake(let mistake, let status):
      begin(
        .init(.voters, status.ring, variant: "\(mistake)"),
        .detail(detail),
        .warning,
        "a key may get two holders in a partition",
        [
          "ring": status.ring, "majorityOf": "\(status.voterCount)", "reason": "\(mistake)",
          "fix": mistake.fix,
        ]
      )
    case .crowdedZone(let zone, let status):
      begin(
        .init(.spread, status.ring),
        .detail(detail),
        .warning,
        "a majority depends on one zone",
        [
          "ring": status.ring, "majorityOf": "\(status.voterCount)", "zone": zone.name,
          "fix": zone.fix,
        ]
      )
    default: break
    }
  }

  private func collectMissing(_ status: MajorityStatus) {
    let (event, obstacle) = (EngineEvent.detail(.majority(status)), status.obstacle)
    guard status.state == .missing else { return }
    let fix =
      obstacle?.fix
      ?? (status.voteCount < status.quorum
        ? "start more of the ring's members, or restore the network between them"
        : "these votes have expired: find out why the process was paused")
    let (votes, needed) = ("\(status.voteCount)", "\(status.quorum)")
    let fields: KeyValuePairs<String, String> =
      obstacle.map { ["ring": status.ring, "reason": $0.reason, "fix": fix] }
      ?? ["ring": status.ring, "votes": votes, "needed": needed, "fix": fix]
    if status.goesOn {
      begin(
        .init(.minority, status.ring, variant: obstacle?.reason ?? ""),
        event,
        .warning,
        "most voters still don't answer: this node may not be the only leader or holder",
        fields
      )
    } else {
      begin(
        .init(.majority, status.ring, variant: obstacle?.reason ?? ""),
        event,
        .warning,
        "no majority: this node can't hold the ring's locks",
        fields
      )
    }
  }

  private func collect(_ event: Event) {
    switch event {
    case .joined(let id): append(.info, "member joined", ["member": "\(id)"])
    case .leaving(let id): append(.info, "member is leaving", ["member": "\(id)"])
    case .left(let id): append(.info, "member left", ["member": "\(id)"])
    // The matching `.detail(.down)` event is logged instead, because it includes the detection
    // method.
    case .down: break
    case .up(let id): append(.info, "member is up", ["member": "\(id)"])
    case .expired(let id): append(.info, "member expired", ["member": "\(id)"])
    case .replaced(let old, by: let new):
      append(.info, "member restarted", ["before": "\(old)", "now": "\(new)"])
    case .nameConflict(_, let competitor, let address):
      let cause = "another live process at \(address) has the same name"
      problems.record(Problem(.name, competitor.name, cause: cause), .repeated)
      append(
        .error,
        "two live members have the same name",
        [
          "rival": "\(competitor)", "at": "\(address)", "fix": "give each process its own name",
        ]
      )
    case .keySet(let id, let entry):
      append(.debug, "key set", ["member": "\(id)", "key": entry.key])
    case .keyDeleted(let id, let key, _):
      append(.debug, "key deleted", ["member": "\(id)", "key": key])
    }
  }
}
