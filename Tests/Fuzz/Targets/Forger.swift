import GrapevineCore

/// Builds packets and frames from a fuzz input.
///
/// They are well-formed by default, so that they get past format validation, and are corrupted only
/// where the input says so.
struct Forger {
  var choices: Choices
  /// Sequence numbers that the engine has used, so that forged replies can match its requests.
  var sequences: [SequenceNumber] = []
  /// The instance number from the engine's handshake, which it uses to detect name conflicts.
  var instance: UInt64 = 0
  /// The channel that the engine last sent on, and the engine's current time.
  var channel: ChannelID = 0
  var clock = Instant.zero

  // MARK: Identities

  mutating func identity() -> Cast.Identity {
    let choice = choices.byte()
    let index = Int(choice >> 4)
    switch choice & 15 {
    case 0..<8: return Cast.Identity(Cast.id(index))
    case 8, 9:
      return Cast.Identity(Cast.id(index, generation: Cast.generation + UInt64(choices.below(4))))
    case 10: return Cast.Identity(Cast.id(index, generation: choices.number()))
    case 11:
      let name = choices.nextBytes(choices.below(9))
      return Cast.Identity(name: Array(name), generation: choices.number())
    case 12:
      let name = [UInt8](repeating: UInt8(ascii: "x") &+ choices.byte() & 3, count: 1 + 17 * index)
      return Cast.Identity(name: name, generation: UInt64(choices.below(3)))
    case 13: return Cast.impostor(of: MemberKey(Cast.id(index)), letter: UInt8(ascii: "a"))
    default:
      let next = Cast.id(index, generation: Cast.generation + 1 + UInt64(choices.below(4)))
      return Cast.impostor(of: MemberKey(next), letter: UInt8(ascii: "b"))
    }
  }

  mutating func key() -> MemberKey {
    let choice = choices.byte()
    switch choice {
    case 0..<192: return MemberKey(Cast.id(Int(choice & 7)))
    case 192..<240: return identity().key
    case 240..<244: return .lowest
    case 244..<248: return .highest
    default: return MemberKey(rawValue: choices.number() &* 0x0101_0101_0101_0101)
    }
  }

  mutating func endpoint() -> Endpoint { choices.element(of: Cast.endpoints) }

  mutating func sequence() -> SequenceNumber {
    let choice = choices.byte()
    guard choice < 224, !sequences.isEmpty else { return SequenceNumber(choice) }
    return sequences[sequences.count - 1 - Int(choice) % sequences.count]
  }

  // MARK: Packets

  /// Returns a datagram with a valid header and a body of any kind, optionally corrupted.
  mutating func datagram() -> [UInt8] {
    let choice = choices.byte()
    let kind = PacketKind.allCases[Int(choice & 15) % PacketKind.allCases.count]
    let sender = key()
    var bytes: [UInt8] = []
    PacketHeader(kind: kind, label: Cast.label, sender: sender).write(to: &bytes)
    appendBody(of: kind, sender: sender, to: &bytes)
    if choice & 0x80 != 0 { corrupt(&bytes) }
    return bytes
  }

  /// Returns raw input bytes, preceded by a valid header unless the input omits it.
  mutating func rawDatagram() -> [UInt8] {
    let choice = choices.byte()
    var bytes: [UInt8] = []
    if choice & 0x80 == 0 {
      let kind = PacketKind.allCases[Int(choice & 15) % PacketKind.allCases.count]
      PacketHeader(kind: kind, label: Cast.label, sender: key()).write(to: &bytes)
    }
    bytes += choices.nextBytes(choices.below(256))
    return bytes
  }

  private mutating func appendBody(
    of kind: PacketKind,
    sender: MemberKey,
    to bytes: inout [UInt8]
  ) {
    switch kind {
    case .heartbeat:
      let choice = choices.byte()
      Heartbeat(
        fingerprint: choices.number(),
        memberCount: Int(choice >> 1),
        isScheduled: choice & 1 == 0
      ).write(to: &bytes)
    case .digest: appendDigest(to: &bytes)
    case .delta:
      bytes.append(choices.byte() & Delta.Flags.known.rawValue)
      appendSections(to: &bytes)
    case .push:
      let hops = choices.byte()
      let arc = Arc(lower: key(), upper: key())
      PushHeader(hops: hops & 0x3F &+ 1, arc: arc).write(to: &bytes)
      guard hops & 0x80 != 0 else { return appendSections(to: &bytes) }
      let speaker = hops & 0x40 == 0 ? sender : key()
      ChannelSection(origin: speaker, record: channelRecord()).write(to: &bytes)
    case .ping, .ack:
      let target = key()
      Ping(sequence: sequence(), target: target).writeHeader(to: &bytes)
      if choices.flag() { appendSection(about: target, to: &bytes) }
    case .pingRequest: PingRequest(sequence: sequence(), target: key()).write(to: &bytes)
    case .request: appendRequest(to: &bytes)
    case .reply: appendReply(to: &bytes)
    }
  }

  mutating func appendRequest(to bytes: inout [UInt8]) {
    let sequence = sequence()
    var request = Inquiry.Request.version
    if sequence & 1 != 0 { request = .locks([lockRequest()]) }
    if sequence & 9 == 9 { request = .locks(batch { $0.lockRequest() }) }
    if sequence & 25 == 8 { request = .echo(Echo(packetSize: choices.below(2_000))) }
    if sequence & 25 == 24 { request = .report(checkup: sequence, page: UInt8(choices.below(3))) }
    if sequence & 25 == 16 { request = voteRequest() }
    if sequence & 6 == 6 {
      let hops = 1 + UInt8(choices.below(Int(Inquiry.Route.hopLimit)))
      request = .relayed(request, Inquiry.Route(target: key(), hops: hops))
    }
    Inquiry.write(request, sequence, to: &bytes)
  }

  mutating func appendReply(to bytes: inout [UInt8]) {
    let sequence = sequence()
    guard sequence & 17 != 16 else { return Inquiry.write(.vote(vote()), sequence, to: &bytes) }
    guard sequence & 1 != 0 else {
      return Inquiry.write(.version(choices.number()), sequence, to: &bytes)
    }
    let replies = sequence & 8 == 0 ? [lockReply()] : batch { $0.lockReply() }
    Inquiry.write(.locks(replies), sequence, to: &bytes)
  }

  private mutating func batch<Item>(_ item: (inout Self) -> Item) -> [Item] {
    (0..<choices.below(4)).map { _ in item(&self) }
  }

  private mutating func lockReply() -> LockReply {
    let request = lockRequest()
    let answer = LockAnswer.allCases[choices.below(LockAnswer.allCases.count)]
    return LockReply(id: request.id, epoch: request.epoch, answer: answer)
  }

  private mutating func roster() -> Roster {
    let sets = (0...choices.below(Roster.setLimit)).map { _ in
      let voters = (0...choices.below(Roster.voterLimit)).map { _ in key() }
      return Roster.VoterSet(number: choices.number(), voters: Set(voters).sorted())
    }
    return Roster(founding: max(1, choices.number()), sets: Set(sets).sorted())
  }

  private mutating func voteRequest() -> Inquiry.Request {
    let choice = choices.byte()
    guard choice & 4 == 0 else {
      return .lease(LeaseRequest(ring: 0, size: 0, interval: .zero, isPreVote: choice & 1 != 0))
    }
    var request = VoteRequest(roster: roster())
    (request.isPreVote, request.hasLease) = (choice & 1 != 0, choice & 2 != 0)
    (request.highestEpoch, request.listVersion) = (choices.number(), choices.number())
    request.memory = .nanoseconds(choices.number())
    return .vote(request)
  }

  private mutating func vote() -> Vote {
    let choice = choices.byte()
    var vote = Vote(roster: choice & 8 == 0 ? roster() : nil)
    (vote.agrees, vote.isActive, vote.list.hasMore) = (
      choice & 1 == 0, choice & 2 != 0, choice & 4 != 0
    )
    (vote.endedVoters, vote.highestEpoch) = (choices.number(), choices.number())
    (vote.longestMemory, vote.list.end) = (.nanoseconds(choices.number()), choices.number())
    vote.list.changes = (0..<choices.below(4)).map { .init(key(), isListed: $0 < 2) }
    return vote
  }

  private mutating func lockRequest() -> LockRequest {
    let choice = choices.byte()
    return LockRequest(
      id: LockID(rawValue: UInt64(choice & 3)),
      epoch: choices.number(),
      isHeld: choice & 4 != 0
    )
  }

  private mutating func appendDigest(to bytes: inout [UInt8]) {
    for _ in 0...choices.below(3) {
      let choice = choices.byte()
      let isWhole = choice & 4 == 0
      let lower = isWhole ? MemberKey.lowest : key()
      let upper = isWhole ? MemberKey.highest : key()
      let entries = digestEntries(count: Int(choice >> 3) % 6)
      let body: DigestRange.Body =
        switch choice & 3 {
        case 0, 1: .entries(count: entries.count)
        case 2: .wanted(count: entries.count)
        default: .fingerprint(choices.number(), memberCount: choices.below(8))
        }
      DigestRange(lower: min(lower, upper), upper: max(lower, upper), body: body).write(to: &bytes)
      if choice & 3 != 3 { for entry in entries { entry.write(to: &bytes) } }
    }
  }

  mutating func digestEntries(count: Int) -> [DigestEntry] {
    var entries: [DigestEntry] = []
    for _ in 0..<count {
      let entry = DigestEntry(
        key: key(),
        progress: Progress(version: choices.number(), compacted: choices.number()),
        statusHash: UInt32(truncatingIfNeeded: choices.number())
      )
      let index = entries.firstIndex { $0.key >= entry.key } ?? entries.count
      if index == entries.count || entries[index].key != entry.key {
        entries.insert(entry, at: index)
      }
    }
    return entries
  }

  /// Truncates the bytes, or overwrites, duplicates or inserts some.
  mutating func corrupt(_ bytes: inout [UInt8]) {
    guard !bytes.isEmpty else { return }
    let place = (Int(choices.byte()) << 8 | Int(choices.byte())) % bytes.count
    switch choices.below(5) {
    case 0: bytes.removeLast(bytes.count - place)
    case 1: bytes[place] = choices.byte()
    case 2: bytes[place] ^= 1 << (choices.byte() & 7)
    case 3: bytes.insert(contentsOf: bytes[place..<min(bytes.count, place + 16)], at: place)
    default: bytes.insert(contentsOf: choices.nextBytes(choices.below(16)), at: place)
    }
  }
}
