import GrapevineHashing

/// The node that an engine runs, as every part of the engine sees it: who it is, what time it is,
/// whom it knows, and what it says.
///
/// Parts of the engine know this, and not each other. They get it as `inout` even to read it where
/// the caller is changing something: by value, all of it would be copied.
package struct LocalNode: Sendable {
  /// Behind a reference, as it is large and the node is handed from part to part.
  private let settings: Settings
  /// The gossip interval in nanoseconds.
  let interval: UInt64
  /// Tells this process from a twin.
  let instance: UInt64
  let startedAt: Instant

  var key: MemberKey
  var phase = Phase.active
  var clock: Instant
  var random: Xoshiro256
  /// The time that a ping and its answer take: rises at once, falls slowly with answers and time.
  var roundTrip: UInt64 = 0
  /// What a simulation makes the node do besides; nothing elsewhere.
  var quirks = Quirks()

  var members: MemberTable
  var tombstones: MemberTombstones
  var streams: Streams
  var acks: AckTable
  package internal(set) var outbox: Outbox

  enum Phase: Sendable, Hashable {
    case active
    case left
    /// Another live process goes on under this node's name; nothing is sent or taken any more.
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
    settings = Settings(configuration)
    interval = configuration.interval.wholeNanoseconds
    random = Xoshiro256(seed: seed)
    members = MemberTable(hash: SipHash(key0: random.next(), key1: random.next()))
    instance = random.next()
    acks = AckTable(after: SequenceNumber(truncatingIfNeeded: random.next()))
    tombstones = MemberTombstones(
      limit: configuration.graveLimit,
      // Others may list a member for about as long after it has expired here.
      lifetime: max(configuration.graveLifetime, configuration.memberExpiry)
    )
    streams = Streams(configuration)
    outbox = Outbox(configuration)
    clock = now
    startedAt = now
    key = MemberKey(id)
    members.insert(
      MemberRecord(
        id: id,
        endpoint: endpoint,
        status: MemberStatus(),
        verdictSince: PastInstant(now),
        state: members.emptyState
      )
    )
  }
}

private final class Settings: Sendable {
  let configuration: GossipConfiguration

  init(_ configuration: GossipConfiguration) {
    self.configuration = configuration
  }
}

// Who it is.
extension LocalNode {
  var configuration: GossipConfiguration {
    @inline(__always) _read { yield settings.configuration }
  }

  @inline(__always)
  var slot: Int {
    // It is the first that its table knew, and keeps its place until it begins a later instance.
    if members.key(inSlot: 0) == key { return 0 }
    guard let slot = members.slot(of: key) else {
      preconditionFailure("the node itself is not in its table")
    }
    return slot
  }

  @inline(__always)
  var id: MemberID { members.id(inSlot: slot) }
  /// The address that others are told.
  @inline(__always)
  var endpoint: Endpoint { members.endpoint(inSlot: slot) }

  /// Says that it gave its name up, and sends and takes nothing any more.
  @inline(__always)
  var isSilent: Bool {
    if case .superseded = phase { true } else { false }
  }
}

// How long it waits.
extension LocalNode {
  /// How long an answer is waited for before a member is suspected.
  ///
  /// One who answers as late as it may, each time, must not make this node patient without end.
  @inline(__always)
  var patience: UInt64 { max(interval, 4 * min(roundTrip, Self.roundTripLimit * interval)) }

  /// The longest round trip that is believed, in intervals.
  static var roundTripLimit: UInt64 { 8 }

  /// Notes how long a ping and its answer took.
  mutating func noteRoundTrip(_ elapsed: UInt64, to peer: MemberKey) {
    roundTrip = max(elapsed, roundTrip / 8 * 7 + elapsed / 8)
    if let slot = members.slot(of: peer) { members.noteRoundTrip(slot, nanoseconds: elapsed) }
  }

  /// How long one that may have a name is asked: `nameCheckTimeout`, or more where a stream and its
  /// greetings take longer than that.
  ///
  /// A raised `suspicionGrace` lets a paused holder keep its locks, so it must keep its name too.
  var namePatience: UInt64 {
    let pause = pauseLimit > shortestPauseLimit ? pauseLimit + interval : 0
    return max(configuration.nameCheckTimeout.wholeNanoseconds, 2 * patience, pause)
  }

  /// How long to wait before asking again who could not answer just now.
  var shortPause: UInt64 { mutating get { random.number(in: 20_000_000...200_000_000) } }
}

// What it says.
extension LocalNode {
  var metrics: GossipMetrics {
    @inline(__always) _read { yield outbox.metrics }
    @inline(__always) _modify { yield &outbox.metrics }
  }

  mutating func tell(_ event: EngineEvent) { outbox.events.append(event) }

  /// Queues a packet whose body `write` appends, in the name of `sender`, which is this node if it
  /// is nil; returns where it begins, or nil where there is no room for it.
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

  /// The number of the next question, by which its answer is found.
  mutating func takeSequence() -> SequenceNumber { acks.takeSequence() }
}

// Whom it may turn to.
extension LocalNode {
  /// A live random member other than this node; nil if there is none.
  mutating func randomLiveMember() -> Int? {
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

  /// Up to `count` live random members, none of them this node.
  mutating func randomLiveMembers(_ count: Int) -> [Int] {
    var chosen: [Int] = []
    var tries = 0
    while chosen.count < count, tries < 16 * count {
      tries += 1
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

  /// Members held alive, this node not counted.
  @inline(__always)
  var livePeerCount: Int { members.liveCount - (members.isLive(slot) ? 1 : 0) }

  /// The keys of all live members but this node, in order.
  var livePeers: [MemberKey] {
    var keys: [MemberKey] = []
    for position in 0..<members.count where members.isLive(members.slot(at: position)) {
      let peer = members.key(at: position)
      if peer != key { keys.append(peer) }
    }
    return keys
  }
}

// What it may hold.
extension LocalNode {
  /// Says whether a member is known, or by its name another instance of it, or one more may be
  /// held.
  @inline(__always)
  func hasRoom(for id: MemberID) -> Bool {
    members.count < configuration.memberLimit || members.key(named: id.name) != nil
  }

  /// Bytes of memory that others' state takes.
  @inline(__always)
  var remoteStateSize: Int { members.footprint - members.state(slot).footprint }
}

extension GossipConfiguration {
  /// What the state of any member may hold.
  @inline(__always)
  var entryLimits: EntryLimits {
    EntryLimits(
      // An owner whose entries are at the limit may still announce that it leaves.
      entryCount: entryLimit + ReservedKeys.count,
      keySize: max(keySizeLimit, ReservedKeys.sizeLimit),
      valueSize: valueSizeLimit
    )
  }
}
