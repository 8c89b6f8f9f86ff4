// Builds and sends pings, indirect ping requests and acks.
extension LocalNode {
  /// Pings a member, optionally with a `claim` about that member's status.
  ///
  /// The ping goes to `source` if given, and otherwise to the member's advertised address. Returns
  /// whether the packet was queued.
  @discardableResult
  mutating func ping(
    _ slot: Int,
    _ sequence: SequenceNumber,
    claim: Section.StatusClaim? = nil,
    at source: Endpoint? = nil
  ) -> Bool {
    let ping = Ping(sequence: sequence, target: members.key(inSlot: slot))
    let target = source ?? members.endpoint(inSlot: slot)
    let start = send(.ping, to: target) { ping.write(claim: claim, to: &$0) }
    guard start != nil else { return false }
    metrics.pingsOut += 1
    return true
  }

  /// Pings a member with its recorded status and address, so that the member can refute them.
  ///
  /// Returns whether the packet was queued.
  @discardableResult
  mutating func pingWithStatus(_ slot: Int, at source: Endpoint? = nil) -> Bool {
    ping(slot, nextSequence(), claim: members[slot].claim(now: clock), at: source)
  }

  /// Forces a live member to continue as a new instance with a higher generation.
  mutating func forceNewGeneration(_ slot: Int) {
    let claim = Section.StatusClaim(
      status: .replaced,
      age: 0,
      endpoint: members.endpoint(inSlot: slot)
    )
    ping(slot, nextSequence(), claim: claim)
  }

  /// Tells a member the highest version of the member's state that this node has heard of.
  ///
  /// If the member never wrote that version, another process with the same identity wrote it. No
  /// state exchange could then complete this node's replica, so the member raises its generation.
  mutating func verifyHighestVersion(_ slot: Int) {
    let ping = Ping(sequence: nextSequence(), target: members.key(inSlot: slot))
    let version = members.state(slot).highestKnownVersion
    let start = send(.ping, to: members.endpoint(inSlot: slot)) {
      ping.write(version: version, to: &$0)
    }
    if start != nil { metrics.pingsOut += 1 }
  }

  /// Pings an expired member with the status from its tombstone, so that the member can refute that
  /// status if it is still running.
  ///
  /// The ping goes to the tombstone's address, or to `source` if the member itself is the sender. A
  /// replaced instance can't refute the status, and raises its generation instead.
  mutating func pingExpired(_ key: MemberKey, by sender: MemberKey, at source: Endpoint) {
    guard let tombstone = tombstones.find(key), tombstone.status.state == .down else { return }
    metrics.pingsOut += 1
    let ping = Ping(sequence: nextSequence(), target: key)
    let claim = Section.StatusClaim(
      status: tombstone.isReplaced ? .replaced : tombstone.status,
      age: tombstone.departureAge(now: clock),
      endpoint: tombstone.endpoint
    )
    send(.ping, to: key == sender ? source : tombstone.endpoint) {
      ping.write(claim: claim, to: &$0)
    }
  }

  /// The relay that last reached any member, if it is live.
  var provenRelays: [MemberKey] { [connections.lastRelay].compactMap { $0 }.filter(members.isLive) }

  /// Records that this node has passed on an answer as a relay.
  mutating func recordRelaying() { connections.relaysUntil = clock.advanced(by: 2 * interval) }

  /// Asks a relay to ping `target` on behalf of this node.
  mutating func requestPing(of target: MemberKey, via slot: Int, _ sequence: SequenceNumber) {
    metrics.relaysOut += 1
    send(.pingRequest, to: members.endpoint(inSlot: slot)) {
      PingRequest(sequence: sequence, target: target).write(to: &$0)
    }
  }

  /// Sends an ack for a ping of `target`, with this node's own status if `claim` is given.
  mutating func acknowledge(
    _ sequence: SequenceNumber,
    _ target: MemberKey,
    to endpoint: Endpoint,
    claim: Section.StatusClaim? = nil
  ) {
    send(.ack, to: endpoint) {
      Ping(sequence: sequence, target: target).write(claim: claim, to: &$0)
    }
  }
}

extension Ping {
  fileprivate func write(claim: Section.StatusClaim?, to bytes: inout [UInt8]) {
    writeHeader(to: &bytes)
    guard let claim else { return }
    let head = Section.begin(target, in: &bytes)
    Section.write(claim, to: &bytes)
    Section.end(head, in: &bytes)
  }

  /// Writes the ping with an empty state field that ends at `version`.
  fileprivate func write(version: Version, to bytes: inout [UInt8]) {
    writeHeader(to: &bytes)
    let head = Section.begin(target, in: &bytes)
    Section.write(pointerTo: version, to: &bytes)
    Section.end(head, in: &bytes)
  }
}

extension MemberStatus {
  /// A status that can't be refuted, so the member has to raise its generation.
  fileprivate static let replaced = MemberStatus(incarnation: .max, state: .down)
}
