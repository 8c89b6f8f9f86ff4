// Asks unknown senders to introduce themselves, and passes introductions to ``Admission``.
extension Engine {
  /// Makes the node refuse all hosts but its own; call this before the first input.
  package mutating func admitOnly(_ isOwnHost: @escaping @Sendable (Endpoint) -> Bool) {
    admission.isOwnHost = isOwnHost
  }

  package func admits(host: Endpoint) -> Bool { admission.admits(host: host) }

  package var admitsOtherHosts: Bool { admission.isOwnHost == nil }

  /// The ID of this node's cluster; nil until it has met a peer.
  package var clusterID: UInt64? { admission.cluster }

  var ownSeeds: Admission.Seeds {
    let list = joins.joining.seeds
    let endpoints = list.endpoints + heartbeats.seeds
    let isSearching = !list.isComplete || joins.joining.search.isActive && endpoints.isEmpty
    let isOwn = { [own = node.endpoint] (seed: Endpoint) in
      seed == own || seed == list.bound || list.contacts[seed]?.outcome == .isSelf
        || seed.isLoopback && !own.isLoopback && seed.port == own.port
    }
    let (isLiteral, lookedUp) = (list.provided == nil && list.resolved.isEmpty, list.lookedUp)
    return Admission.Seeds(
      endpoints: endpoints,
      lookedUp: lookedUp,
      listsItself: endpoints.contains { isOwn($0) && !lookedUp.contains($0) },
      isFirstNode: !isSearching && isLiteral && endpoints.allSatisfy(isOwn)
    )
  }

  /// Returns whether the sender of an introduction belongs to this cluster, and records that.
  package mutating func review(_ other: Introduction, of sender: MemberKey, at address: Endpoint)
    -> Bool
  {
    let seeds = ownSeeds
    guard admission.isRelated(other, sender, at: address, seeds, node) else {
      admission.refuse(sender, other, now: node.clock)
      // This node's own look-up may be the outdated one.
      if other.flags.contains(.isLookedUp) { joins.joining.bringRoundForward(node) }
      return false
    }
    admission.admit(sender, other, at: address, seeds, node)
    return true
  }

  /// Drops a valid packet of an unknown sender, and asks the sender to introduce itself.
  @inline(never)
  mutating func askForIntroduction(of sender: MemberKey, at source: Endpoint) {
    node.metrics.drops[.gap] += 1
    introduce(to: sender, at: source, in: .ping, introductionSequence)
  }

  /// Answers a ping that has an introduction; only an ack admits, since it proves its address.
  mutating func handle(
    _ other: Introduction,
    in ping: Ping,
    from peer: MemberKey,
    at source: Endpoint
  ) {
    if admission.knows(peer, node) {
      admission.admit(peer, other, at: source, ownSeeds, node)
    } else {
      admission.recordQuestion(of: peer, at: source, ownSeeds, now: node.clock)
    }
    introduce(to: peer, at: source, in: .ack, ping.sequence)
  }

  /// Admits or refuses the sender of an ack; a heartbeat then makes up for its dropped packets.
  mutating func handleIntroduction(_ other: Introduction?, in ack: Ping, at source: Endpoint) {
    let (peer, wasKnown) = (ack.target, admission.knows(ack.target, node))
    guard let other, review(other, of: peer, at: source) else {
      return node.metrics.drops[.misdirected] += 1
    }
    if !wasKnown { Heartbeats.send(to: source, &node) }
    guard node.members.isLive(peer) else { return }
    joins.joining.handleHello(of: peer, ack.section?.signal, now: node.clock)
  }

  /// Tells the observers of a new ID, which they pass on in the same way.
  mutating func announceCluster(to observers: [MemberKey]) {
    guard admission.takeAnnouncement() else { return }
    for observer in observers { introduce(to: observer) }
  }

  /// Sends a member an introduction, which it answers with its own.
  mutating func introduce(to member: MemberKey) {
    guard let slot = node.members.slot(of: member) else { return }
    introduce(to: member, at: node.members.endpoint(inSlot: slot), in: .ping, introductionSequence)
  }

  /// The sequence number of all pings that ask for an introduction, so that they need no state.
  var introductionSequence: SequenceNumber { SequenceNumber(truncatingIfNeeded: node.instance) }

  private mutating func introduce(
    to peer: MemberKey,
    at address: Endpoint,
    in kind: PacketKind,
    _ sequence: SequenceNumber
  ) {
    let unknown = admission.knows(peer, node) ? nil : address
    let introduction = admission.introduction(to: unknown, ownSeeds, node)
    let ping = Ping(sequence: sequence, target: kind == .ping ? peer : node.key)
    let isolation = kind == .ack ? isolation : nil
    node.send(kind, to: address) { bytes in
      ping.writeHeader(to: &bytes)
      let head = Section.begin(ping.target, in: &bytes)
      if let isolation { Signal.isolation(isolation).write(to: &bytes) }
      introduction.write(to: &bytes)
      Section.end(head, in: &bytes)
    }
  }
}
