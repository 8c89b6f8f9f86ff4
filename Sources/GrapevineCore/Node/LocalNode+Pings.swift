// Pings, and what is asked of others in their place.
extension LocalNode {
  /// Pings a member, and tells it what is held of it if `claim` is given.
  ///
  /// It goes to the member's address, or to where one came from. Returns whether there was room.
  @discardableResult
  mutating func ping(
    _ slot: Int,
    _ sequence: SequenceNumber,
    claim: Section.Claim? = nil,
    at source: Endpoint? = nil
  ) -> Bool {
    let ping = Ping(sequence: sequence, target: members.key(inSlot: slot))
    let target = source ?? members.endpoint(inSlot: slot)
    let start = send(.ping, to: target) { ping.write(saying: claim, to: &$0) }
    guard start != nil else { return false }
    metrics.pingsOut += 1
    return true
  }

  /// Tells a member what is held of it; returns whether there was room.
  @discardableResult
  mutating func confront(_ slot: Int, at source: Endpoint? = nil) -> Bool {
    ping(slot, takeSequence(), claim: members[slot].claim(now: clock), at: source)
  }

  /// Tells a live member to go on as a later instance.
  mutating func retire(_ slot: Int) {
    let claim = Section.Claim(status: .replaced, age: 0, endpoint: members.endpoint(inSlot: slot))
    ping(slot, takeSequence(), claim: claim)
  }

  /// Tells a member the highest version that this node knows of it.
  ///
  /// If the member never wrote that version, another process with its identity did. No exchange
  /// can complete such a replica, so the member takes a later generation.
  mutating func verifyHighestVersion(_ slot: Int) {
    let ping = Ping(sequence: takeSequence(), target: members.key(inSlot: slot))
    let version = members.state(slot).highestKnown
    let start = send(.ping, to: members.endpoint(inSlot: slot)) {
      ping.write(version: version, to: &$0)
    }
    if start != nil { metrics.pingsOut += 1 }
  }

  /// Sends a member its tombstone, so that it refutes that if it lives.
  ///
  /// It goes to the tombstone's address, or to `source` if the member itself sent from there. A
  /// replaced instance can't refute it, and takes a later generation.
  mutating func pingExpired(_ key: MemberKey, by sender: MemberKey, at source: Endpoint) {
    guard let tombstone = tombstones.find(key), tombstone.status.verdict == .down else { return }
    metrics.pingsOut += 1
    let ping = Ping(sequence: takeSequence(), target: key)
    let claim = Section.Claim(
      status: tombstone.isReplaced ? .replaced : tombstone.status,
      age: tombstone.verdictAge(now: clock),
      endpoint: tombstone.endpoint
    )
    send(.ping, to: key == sender ? source : tombstone.endpoint) {
      ping.write(saying: claim, to: &$0)
    }
  }

  /// Asks a member to ping another in this node's place.
  mutating func requestPing(of target: MemberKey, by slot: Int, _ sequence: SequenceNumber) {
    metrics.relaysOut += 1
    send(.pingRequest, to: members.endpoint(inSlot: slot)) {
      PingRequest(sequence: sequence, target: target).write(to: &$0)
    }
  }

  /// Answers a ping of `target`, and says what the node holds of itself if `claim` is given.
  mutating func acknowledge(
    _ sequence: SequenceNumber,
    _ target: MemberKey,
    to endpoint: Endpoint,
    saying claim: Section.Claim? = nil
  ) {
    send(.ack, to: endpoint) {
      Ping(sequence: sequence, target: target).write(saying: claim, to: &$0)
    }
  }
}

extension Ping {
  fileprivate func write(saying claim: Section.Claim?, to bytes: inout [UInt8]) {
    writeHead(to: &bytes)
    guard let claim else { return }
    let head = Section.begin(target, in: &bytes)
    Section.write(claim, to: &bytes)
    Section.end(head, in: &bytes)
  }

  /// Writes a state field without entries that ends at `version`.
  fileprivate func write(version: Version, to bytes: inout [UInt8]) {
    writeHead(to: &bytes)
    let head = Section.begin(target, in: &bytes)
    let state = Section.beginState(
      isSnapshot: false,
      compacted: 0,
      base: version,
      end: version,
      horizon: version,
      in: &bytes
    )
    Section.end(state, in: &bytes)
    Section.end(head, in: &bytes)
  }
}

extension MemberStatus {
  /// What no instance can refute, so that it takes a later generation.
  fileprivate static let replaced = MemberStatus(incarnation: .max, verdict: .down)
}
