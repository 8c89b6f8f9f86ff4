/// What ``Joining`` asks of the engine's driver.
package enum JoinAction: Sendable, Hashable {
  /// Call the program's source of seeds, and pass its result to `Engine.didListSeeds`.
  case listSeeds
  /// Resolve a host name, and pass the answer to `Engine.didLookUp`.
  case lookUp(String, port: UInt16)
  case report(JoinProgress, call: JoinTicket)
  case finish(JoinResult, call: JoinTicket)
  /// The node has tried its seeds once.
  case endFirstContact
  case logFailure(AddressFailure, isWarning: Bool)
  case warnOfMalformedSeed(String, reason: String)
  case warnOfUnresolvedName(String, reason: String, isRepeated: Bool)
  /// All other seeds are well formed and resolve.
  case endSeedWarnings(except: Set<String>)
  case warnAlone([AddressFailure], isRepeated: Bool)
  /// The node's work waits until it has found its cluster.
  case warnOfSearch(SearchObstacle, [AddressFailure])
}

package enum LookUpAnswer: Sendable {
  case found([Endpoint])
  case failed(reason: String)
}

/// How hard a call tries to join.
package enum JoinMode: Sendable, Hashable {
  /// Each address gets one attempt.
  case once
  /// Each address is retried until the timeout, or until the node has a peer.
  ///
  /// If the call `heedsRefusals`, a seed's refusal outweighs peers that are in no cluster either.
  case retrying(heedsRefusals: Bool, endsAtFirstAnswer: Bool)
}

/// A step of a call that retries.
package enum JoinProgress: Sendable, Hashable {
  /// An address hasn't answered yet, and is being retried.
  case waiting([AddressFailure])
  /// A leaving process still has this node's name.
  case waitingForName
  case connected([String])
  /// A seed has answered, and no refusal blocks the join.
  case accepted
  /// The node has a peer, but these addresses never answered.
  case unreached([AddressFailure])
}

package enum JoinResult: Sendable, Hashable {
  /// The node has joined these nodes; in a call that retries, another may have joined it instead.
  case connected([String], [AddressFailure])
  /// One address is the node's own and no other node answered, so this is the first node.
  case alone([AddressFailure])
  case failed([AddressFailure])
  /// The node left, was closed or lost its name, or the caller has stopped waiting.
  case ended
}

/// One exchange with an endpoint, which ``Joins`` runs over a stream.
struct Dial: Sendable, Hashable {
  let ticket: JoinTicket
  let endpoint: Endpoint
}

/// What ``Joining`` asks of the engine's other parts, and the look-ups that it waits for.
struct JoinSteps: Sendable {
  enum Step: Sendable {
    case dial(Dial)
    case cancel(JoinTicket)
    /// Stop contacting endpoints that no seed resolves to, because other hosts may have them now.
    case forget(Set<Endpoint>)
  }

  var queue: [Step] = []
  var lookUps: Set<PeerAddress> = []

  mutating func dial(_ endpoint: Endpoint, _ node: inout LocalNode) -> Dial {
    let dial = Dial(ticket: JoinTicket(rawValue: node.outbox.nextTicket()), endpoint: endpoint)
    queue.append(.dial(dial))
    return dial
  }

  /// Starts a look-up unless one is running, so that a hanging name occupies only one thread.
  mutating func lookUp(_ host: String, port: UInt16, _ node: inout LocalNode) -> PeerAddress {
    let (isNew, name) = lookUps.insert(.host(host, port: port))
    if isNew { node.emit(.joining(.lookUp(host, port: port))) }
    return name
  }
}
