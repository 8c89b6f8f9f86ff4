import GrapevineHashing

/// The state that all parts of the engine share: identity, clock, members, streams and outbox.
///
/// Parts depend on this type, not on each other. During a mutation, even read-only code takes the
/// node as `inout`, which avoids a large copy.
package struct LocalNode: Sendable {
  /// The configuration, boxed because it is large and the node is passed from part to part.
  private let settings: Settings
  /// The gossip interval.
  let interval: TimeAmount

  var key: MemberKey
  var phase = Phase.active
  var clock: Instant
  var random: Xoshiro256
  /// The round trips of pings to any member.
  var pingTimes: RoundTrip = RoundTrip()
  /// The faults that a simulation injects; empty in production.
  var injectedFaults = InjectedFaults()

  var members: MemberTable
  /// The reserved keys that this node has set, so that finding them needn't read all its entries.
  private var reservedKeys: [String] = [ReservedKeys.zone]
  var tombstones: MemberTombstones
  var streams: Streams
  var connections: Connections = Connections()
  var acks: AckTable
  package internal(set) var outbox: Outbox

  enum Phase: Sendable, Hashable {
    case active
    case left
    /// Another process owns this node's name, so the node no longer sends or handles anything.
    case superseded(by: MemberID)
  }

  /// Creates a node that knows only itself.
  init(
    id: MemberID,
    endpoint: Endpoint,
    configuration: GossipConfiguration,
    seed: UInt64,
    now: Instant
  ) {
    interval = TimeAmount(configuration.interval)
    random = Xoshiro256(seed: seed)
    let hash = SipHash(key0: random.next(), key1: random.next())
    members = MemberTable(hash: hash, indexesZones: configuration.zone != nil)
    settings = Settings(configuration, startedAt: now, instance: random.next())
    acks = AckTable(after: SequenceNumber(truncatingIfNeeded: random.next()))
    tombstones = MemberTombstones(
      limit: configuration.memberTombstoneLimit,
      // Keep tombstones for at least `memberExpiry`, since other nodes may list an expired member
      // for about that much longer.
      lifetime: max(configuration.memberTombstoneLifetime, configuration.memberExpiry)
    )
    streams = Streams(configuration)
    outbox = Outbox(configuration)
    clock = now
    key = MemberKey(id)
    members.insert(
      MemberRecord(
        id: id,
        endpoint: endpoint,
        status: MemberStatus(),
        departedAt: PastInstant(now),
        state: members.emptyState
      )
    )
    guard let zone = configuration.zone else { return }
    _ = members.update(slot) { $0.state.set(key: ReservedKeys.zone, value: Array(zone.utf8)) }
  }
}

private final class Settings: Sendable {
  let configuration: GossipConfiguration
  let startedAt: Instant
  let instance: UInt64

  init(_ configuration: GossipConfiguration, startedAt: Instant, instance: UInt64) {
    (self.startedAt, self.instance) = (startedAt, instance)
    self.configuration = configuration
  }
}

// MARK: Identity
extension LocalNode {
  /// A random number that distinguishes this process from another one with the same identity.
  var instance: UInt64 { settings.instance }

  var configuration: GossipConfiguration {
    @inline(__always) _read { yield settings.configuration }
  }

  var startedAt: Instant { settings.startedAt }

  @inline(__always)
  var slot: Int {
    // The node is inserted first, and stays in slot 0 until it raises its generation.
    if members.key(inSlot: 0) == key { return 0 }
    guard let slot = members.slot(of: key) else {
      preconditionFailure("the node itself is not in its table")
    }
    return slot
  }

  @inline(__always)
  var id: MemberID { members.id(inSlot: slot) }
  /// The address that this node advertises.
  @inline(__always)
  var endpoint: Endpoint { members.endpoint(inSlot: slot) }

  /// The version of this node's latest change.
  @inline(__always)
  var ownVersion: Version { members.state(slot).version }

  /// This node's reserved entries and their tombstones, oldest first.
  var reservedEntries: [StoredEntry] {
    reservedKeys.compactMap(members.state(slot).find).sorted { $0.version < $1.version }
  }

  mutating func recordReservedKey(_ key: String) {
    guard !reservedKeys.contains(where: key.hasSameBytes) else { return }
    reservedKeys = reservedEntries.map(\.key) + [key]
  }

  /// Whether the node has given up its name, and no longer sends or handles anything.
  @inline(__always)
  var isSuperseded: Bool {
    if case .superseded = phase { true } else { false }
  }
}

// MARK: Timeouts
extension LocalNode {
  /// The longest round trip to expect.
  @inline(__always)
  var roundTrip: TimeAmount { pingTimes.peak ?? .zero }

  /// How long to wait for an answer before suspecting a member.
  ///
  /// The round trip is capped, so that a peer that always answers at the last moment can't raise
  /// the timeout indefinitely.
  @inline(__always)
  var responseTimeout: TimeAmount {
    max(interval, 4 * min(roundTrip, Self.roundTripLimit * interval)) + delayAllowance
  }

  /// How long a request and its reply may wait for connections, or to be read.
  @inline(__always)
  var delayAllowance: TimeAmount { 2 * connections.delay }

  /// The longest round trip that counts toward timeouts, in intervals.
  static var roundTripLimit: Int { 8 }

  /// Updates the round-trip estimate with the time from a ping to its ack.
  mutating func recordRoundTrip(_ elapsed: TimeAmount, to peer: MemberKey) {
    pingTimes.record(elapsed, now: clock)
    if let slot = members.slot(of: peer) { members.recordRoundTrip(slot, elapsed) }
  }

  /// How long any node can be paused without losing its locks, regardless of settings.
  var minimumPauseLimit: TimeAmount { 2 * interval }

  /// How long a member can be paused before this node could declare it down, minus one interval.
  ///
  /// A node adopts another member's down report after three quarters of its own suspicion grace.
  var pauseLimit: TimeAmount {
    let grace = interval * configuration.suspicionGrace
    return max(minimumPauseLimit, grace.quarter * 3 + interval.half)
  }

  /// How long to wait for an answer from the current holder of a name.
  ///
  /// This is the configured `nameCheckTimeout`, or longer if connecting and the handshake take more
  /// time. A raised `suspicionGrace` lets a paused process keep its locks, so the timeout also
  /// covers such a pause.
  var nameCheckTimeout: TimeAmount {
    let toleratedPause = pauseLimit > minimumPauseLimit ? pauseLimit + interval : .zero
    return max(TimeAmount(configuration.nameCheckTimeout), 2 * responseTimeout, toleratedPause)
  }

  /// A random delay of 20 to 200 ms before retrying a peer that was busy.
  var randomRetryDelay: TimeAmount {
    mutating get { random.time(in: .milliseconds(20) ... .milliseconds(200)) }
  }
}

// MARK: Output
extension LocalNode {
  var metrics: GossipMetrics {
    @inline(__always) _read { yield outbox.metrics }
    @inline(__always) _modify { yield &outbox.metrics }
  }

  mutating func emit(_ event: EngineEvent) { outbox.events.append(event) }

  /// Queues a packet whose body is written by `write`.
  ///
  /// The header names `sender`, or this node if that is nil. Returns the packet's offset in the
  /// queue's buffer, or nil if the packet was dropped.
  @discardableResult
  @inline(__always)
  mutating func send(
    _ kind: PacketKind,
    to target: Endpoint,
    as sender: MemberKey? = nil,
    _ write: (inout [UInt8]) -> Void
  ) -> Int? {
    let header = PacketHeader(kind: kind, label: outbox.label, sender: sender ?? key)
    return outbox.packets.append(to: target) { bytes in
      header.write(to: &bytes)
      write(&bytes)
    }
  }

  /// Returns a new sequence number for matching a reply to its request.
  mutating func nextSequence() -> SequenceNumber { acks.nextSequence() }
}

// MARK: Peer selection
extension LocalNode {
  /// Returns the slot of a random live peer, or nil if there is none; see ``Connections``.
  mutating func randomLiveMember() -> Int? {
    prefersContacts ? randomLiveMembers(1).first : anyLiveMember()
  }

  /// Returns the slot of a random live peer, which needn't be a contact.
  mutating func anyLiveMember() -> Int? {
    func isEligible(_ slot: Int) -> Bool {
      members.isLive(slot) && members.key(inSlot: slot) != key
    }
    for _ in 0..<16 {
      let slot = random.index(members.count)
      if isEligible(slot) { return slot }
    }
    let start = random.index(members.count)
    return (start..<members.count).first(where: isEligible) ?? (0..<start).first(where: isEligible)
  }

  /// Returns the slots of up to `count` distinct random live peers, contacts first.
  mutating func randomLiveMembers(_ count: Int) -> [Int] {
    var chosen: [Int] = []
    if prefersContacts {
      chosen = contacts.filter { !members.isSuspected($0) }
      random.shuffle(&chosen)
      chosen.removeLast(max(0, chosen.count - count))
    }
    var attempts = 0
    while chosen.count < count, attempts < 16 * count {
      attempts += 1
      let slot = random.index(members.count)
      guard members.isLive(slot), members.key(inSlot: slot) != key, !chosen.contains(slot) else {
        continue
      }
      chosen.append(slot)
    }
    guard chosen.count < count else { return chosen }
    let start = random.index(members.count)
    for offset in 0..<members.count where chosen.count < count {
      let slot = (start + offset) % members.count
      guard members.isLive(slot), members.key(inSlot: slot) != key else { continue }
      if !chosen.contains(slot) { chosen.append(slot) }
    }
    return chosen
  }

  /// The number of live members, excluding this node.
  @inline(__always)
  var livePeerCount: Int { members.liveCount - (members.isLive(slot) ? 1 : 0) }

  /// The keys of all live members except this node, in sorted order.
  var livePeers: [MemberKey] {
    var keys: [MemberKey] = []
    for position in 0..<members.count where members.isLive(members.slot(at: position)) {
      let peer = members.key(at: position)
      if peer != key { keys.append(peer) }
    }
    return keys
  }
}

// MARK: Limits
extension LocalNode {
  /// Returns whether the member table has room for `id`, or already has a member with that name.
  @inline(__always)
  func hasCapacity(for id: MemberID) -> Bool {
    members.count < configuration.memberLimit || members.key(named: id.name) != nil
  }

  /// The memory used by other members' state, in bytes.
  @inline(__always)
  var remoteStateSize: Int { members.footprint - members.state(slot).footprint }
}

extension GossipConfiguration {
  /// The limits on the state of a single member.
  @inline(__always)
  var entryLimits: EntryLimits {
    EntryLimits(
      // Reserved keys don't count, so a node at its entry limit can still announce that it is
      // leaving.
      entryCount: entryLimit + ReservedKeys.count,
      keySize: max(keySizeLimit, ReservedKeys.sizeLimit),
      valueSize: valueSizeLimit
    )
  }
}
