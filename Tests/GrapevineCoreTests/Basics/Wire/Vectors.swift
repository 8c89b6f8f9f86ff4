import GrapevineCore

/// The named examples of `docs/internals/wire-format.md`, as the code encodes them.
enum Vectors {
  static let alice = MemberID(name: "alice", generation: 1_000)
  static let bob = MemberID(name: "bob", generation: 2_000)
  static let label = PacketHeader.hash(label: "prod")

  static var all: [(name: String, bytes: [UInt8])] {
    [
      ("label", labelBytes), ("key", keyBytes), ("varint", varints), ("heartbeat", heartbeat),
      ("digest-entries", digestOfEntries), ("digest-fingerprint", digestOfSums),
      ("digest-wanted", digestOfWanted), ("digest-pull", pull), ("delta", delta),
      ("delta-accused", accused), ("push", push), ("section-exit", exit(isChecked: false)),
      ("section-exit-checked", exit(isChecked: true)),
      ("push-local", submission(isLocal: true)), ("push-submission", submission(isLocal: false)),
      ("section-detached", notice), ("section-piece", piece),
      ("delta-answer", answer), ("section-receipt", receipt), ("section-preview", preview),
      ("section-hints", hints), ("ping", ping), ("ping-accused", pingOfAccused),
      ("ping-request", pingRequest), ("ack", ack), ("ack-refuted", ackOfRefuted),
      ("request", request), ("request-relayed", relayedRequest), ("reply", reply),
      ("request-locks", lockRequests), ("reply-locks", lockReplies),
      ("request-lease", leaseRequest), ("reply-lease", leaseReply(askers: [MemberKey(bob)])),
      ("reply-abstention", leaseReply(askers: nil)),
      ("request-vote", voteRequest), ("reply-vote", vote),
      ("frame-hello", hello), ("frame-refusal", refusal), ("frame-done", done),
      ("frame-continued", continued), ("frame-inquiry", inquiry), ("snapshot", snapshot),
      ("push-segment", segment), ("announcement", announcement),
    ]
  }

  private static func submission(isLocal: Bool) -> [UInt8] {
    packet(.push) { bytes in
      PushHeader(hops: 1, arc: Arc(submittingTo: MemberKey(bob)), isLocal: isLocal).write(
        to: &bytes
      )
      Signal.turn(6).writeSection(of: MemberKey(alice), to: &bytes)
      let entry = Samples.entry("role", "db", at: 4)
      bytes += HandMadeSection(base: 3, end: 4, entries: [entry]).bytes(MemberKey(alice))
    }
  }

  private static var pull: [UInt8] {
    packet(.digest) { bytes in
      DigestRange(lower: .lowest, upper: .highest, body: .wanted(count: 2)).write(to: &bytes)
      PullRequest(sequence: 0x1122_3344, window: 32, isPaced: true).entry.write(to: &bytes)
      let progress = Progress(version: 7, compacted: 0)
      DigestEntry(key: MemberKey(bob), progress: progress, statusHash: 0xAABB_CCDD).write(
        to: &bytes
      )
    }
  }

  private static var answer: [UInt8] {
    packet(.delta) { bytes in
      bytes.append(Delta.Flags.final.rawValue)
      Signal.answer(0x1122_3344, packetCount: 1).writeSection(of: MemberKey(alice), to: &bytes)
    }
  }

  private static var notice: [UInt8] {
    var bytes: [UInt8] = []
    Signal.detached(milliseconds: 30_000).writePush(of: MemberKey(bob), to: &bytes)
    return bytes
  }

  private static var receipt: [UInt8] {
    var bytes: [UInt8] = []
    Signal.answer(0x1122_3344, packetCount: 0).writePush(of: MemberKey(bob), to: &bytes)
    return bytes
  }

  private static var preview: [UInt8] {
    var (entries, bytes): ([UInt8], [UInt8]) = ([], [])
    StoredEntry(key: ReservedKeys.leaving, value: [], version: 9, isDeleted: false)
      .write(after: 2, to: &entries)
    Signal.preview(base: 2, entries: entries.indices)
      .writePush(of: MemberKey(bob), from: entries, to: &bytes)
    return bytes
  }

  private static var hints: [UInt8] {
    Hint.section(naming: [
      Hint(key: MemberKey(bob), version: 4), Hint(key: MemberKey(alice), version: 300),
    ])
  }

  private static var piece: [UInt8] {
    var bytes: [UInt8] = []
    let piece = Piece(hash: 0x1122_3344_5566_7788, totalSize: 1_500, offset: 1_498, content: 0..<2)
    Signal.piece(piece).writeSection(
      of: MemberKey(bob),
      pointingTo: 4,
      from: [104, 105],
      to: &bytes
    )
    return bytes
  }

  private static func exit(isChecked: Bool) -> [UInt8] {
    var bytes: [UInt8] = []
    let head = Section.begin(MemberKey(bob), in: &bytes)
    ExitMark(incarnation: 4, observer: MemberKey(alice), isChecked: isChecked).write(to: &bytes)
    Section.end(head, in: &bytes)
    return bytes
  }

  private static var segment: [UInt8] {
    packet(.push) { bytes in
      PushHeader(hops: 1, arc: Arc(lower: MemberKey(bob), upper: MemberKey(bob))).write(to: &bytes)
      let id: ChannelID = 0x1122_3344_5566_7788
      let header = ChannelHeader(id: id, isBroadcast: true, sender: alice, topic: "t")
      let record = ChannelRecord.segment(header, offset: 0, [2, 0, 0] + "hi".utf8)
      ChannelSection(origin: MemberKey(alice), record: record).write(to: &bytes)
    }
  }

  private static func packet(_ kind: PacketKind, _ body: (inout [UInt8]) -> Void) -> [UInt8] {
    var bytes: [UInt8] = []
    PacketHeader(kind: kind, label: label, sender: MemberKey(alice)).write(to: &bytes)
    body(&bytes)
    return bytes
  }

  private static func frame(
    _ kind: FrameKind,
    isContinued: Bool = false,
    _ payload: [UInt8]
  ) -> [UInt8] {
    var bytes = [kind.rawValue | (isContinued ? FrameKind.continuedFlag : 0)]
    bytes.appendFixed(UInt64(payload.count), size: 3)
    return bytes + payload
  }

  private static var labelBytes: [UInt8] {
    var bytes: [UInt8] = []
    bytes.appendFixed(UInt64(label), size: 4)
    return bytes
  }

  private static var keyBytes: [UInt8] {
    var bytes: [UInt8] = []
    bytes.appendFixed(MemberKey(alice).rawValue, size: 8)
    return bytes
  }

  private static var varints: [UInt8] {
    var bytes: [UInt8] = []
    for value: UInt64 in [0, 127, 128, 300, .max] { bytes.appendVarint(value) }
    return bytes
  }

  private static var heartbeat: [UInt8] {
    packet(.heartbeat) {
      Heartbeat(fingerprint: 0x0123_4567_89AB_CDEF, memberCount: 64, isScheduled: true)
        .write(to: &$0)
    }
  }

  private static func entry(_ id: MemberID, _ version: Version, _ compacted: Version) -> DigestEntry
  {
    DigestEntry(
      key: MemberKey(id),
      progress: Progress(version: version, compacted: compacted),
      statusHash: 0xAABB_CCDD
    )
  }

  private static var digestOfEntries: [UInt8] {
    packet(.digest) { bytes in
      DigestRange(lower: .lowest, upper: .highest, body: .entries(count: 2)).write(to: &bytes)
      let entries = [entry(alice, 300, 0), entry(bob, 7, 5)].sorted { $0.key < $1.key }
      for entry in entries { entry.write(to: &bytes) }
    }
  }

  private static var digestOfSums: [UInt8] {
    packet(.digest) { bytes in
      let middle: UInt64 = 1 << 63
      DigestRange(
        lower: .lowest,
        upper: MemberKey(rawValue: middle - 1),
        body: .fingerprint(1, memberCount: 100)
      ).write(to: &bytes)
      DigestRange(
        lower: MemberKey(rawValue: middle),
        upper: .highest,
        body: .fingerprint(2, memberCount: 200)
      ).write(to: &bytes)
    }
  }

  private static var digestOfWanted: [UInt8] {
    packet(.digest) { bytes in
      DigestRange(lower: .lowest, upper: .highest, body: .wanted(count: 1)).write(to: &bytes)
      DigestEntry(key: MemberKey(bob), progress: .none, statusHash: 0).write(to: &bytes)
    }
  }

  private static var delta: [UInt8] {
    packet(.delta) { bytes in
      bytes.append(Delta.Flags.final.rawValue)
      let head = Section.begin(MemberKey(bob), in: &bytes)
      Section.write(identity: bob, to: &bytes)
      Section.write(claim(of: MemberStatus()), to: &bytes)
      let state = Section.beginState(
        isSnapshot: false,
        compacted: 0,
        base: 0,
        end: 3,
        horizon: 3,
        in: &bytes
      )
      let role = StoredEntry(key: "role", value: Array("web".utf8), version: 2, isDeleted: false)
      role.write(after: 0, to: &bytes)
      let gone = StoredEntry(key: "old", value: [], version: 3, isDeleted: true)
      gone.write(after: 2, to: &bytes)
      Section.markComplete(state, in: &bytes)
      Section.end(state, in: &bytes)
      Section.end(head, in: &bytes)
    }
  }

  private static func claim(of status: MemberStatus, age: UInt64 = 0) -> Section.StatusClaim {
    Section.StatusClaim(
      status: status,
      age: age,
      endpoint: Endpoint(ipv4: 0x0A00_0002, port: 7_000)
    )
  }

  private static var accused: [UInt8] {
    packet(.delta) { bytes in
      bytes.append(Delta.Flags.final.rawValue)
      let head = Section.begin(MemberKey(bob), in: &bytes)
      let status = MemberStatus(incarnation: 4, state: .down, suspectedBy: [MemberKey(alice)])
      let endpoint = Endpoint(ipv6: 0x2001_0DB8_0000_0000, 1, port: 7_000)
      Section.write(
        Section.StatusClaim(status: status, age: 1_500, endpoint: endpoint),
        to: &bytes
      )
      Section.end(head, in: &bytes)
    }
  }

  private static var push: [UInt8] {
    packet(.push) { bytes in
      let arc = Arc(
        lower: MemberKey(rawValue: 0xC000_0000_0000_0000),
        upper: MemberKey(rawValue: 0x2FFF_FFFF_FFFF_FFFF)
      )
      PushHeader(hops: 2, arc: arc).write(to: &bytes)
      let head = Section.begin(MemberKey(bob), in: &bytes)
      let state = Section.beginState(
        isSnapshot: false,
        compacted: 0,
        base: 3,
        end: 4,
        horizon: 4,
        in: &bytes
      )
      let role = StoredEntry(key: "role", value: Array("db".utf8), version: 4, isDeleted: false)
      role.write(after: 3, to: &bytes)
      Section.markComplete(state, in: &bytes)
      Section.end(state, in: &bytes)
      Section.end(head, in: &bytes)
    }
  }

  private static let sequence: SequenceNumber = 0x1122_3344

  private static var ping: [UInt8] {
    packet(.ping) { Ping(sequence: sequence, target: MemberKey(bob)).writeHeader(to: &$0) }
  }

  private static var pingOfAccused: [UInt8] {
    packet(.ping) { bytes in
      Ping(sequence: sequence, target: MemberKey(bob)).writeHeader(to: &bytes)
      let head = Section.begin(MemberKey(bob), in: &bytes)
      let status = MemberStatus(incarnation: 4, suspectedBy: [MemberKey(alice)])
      Section.write(claim(of: status), to: &bytes)
      Section.end(head, in: &bytes)
    }
  }

  private static var pingRequest: [UInt8] {
    packet(.pingRequest) {
      PingRequest(sequence: sequence, target: MemberKey(bob)).write(to: &$0)
    }
  }

  private static var ack: [UInt8] {
    packet(.ack) { Ping(sequence: sequence, target: MemberKey(bob)).writeHeader(to: &$0) }
  }

  private static var ackOfRefuted: [UInt8] {
    packet(.ack) { bytes in
      Ping(sequence: sequence, target: MemberKey(alice)).writeHeader(to: &bytes)
      let head = Section.begin(MemberKey(alice), in: &bytes)
      let endpoint = Endpoint(ipv4: 0x0A00_0001, port: 7_000)
      let status = MemberStatus(incarnation: 5)
      Section.write(Section.StatusClaim(status: status, age: 0, endpoint: endpoint), to: &bytes)
      Section.end(head, in: &bytes)
    }
  }

  private static var request: [UInt8] {
    packet(.request) { Inquiry.write(.version, sequence, to: &$0) }
  }

  private static var relayedRequest: [UInt8] {
    packet(.request) {
      let route = Inquiry.Route(target: MemberKey(bob), hops: 1)
      Inquiry.write(.relayed(.version, route), sequence, to: &$0)
    }
  }

  private static var reply: [UInt8] {
    packet(.reply) { Inquiry.write(.version(300), sequence, to: &$0) }
  }

  private static var lockRequests: [UInt8] {
    let lock = LockRequest(id: LockID(prefix: "shards", key: "7"), epoch: 300, isHeld: true)
    return packet(.request) { Inquiry.write(.locks([lock]), sequence, to: &$0) }
  }

  private static var lockReplies: [UInt8] {
    let lock = LockReply(id: LockID(prefix: "shards", key: "7"), epoch: 300, answer: .free)
    return packet(.reply) { Inquiry.write(.locks([lock]), sequence, to: &$0) }
  }

  private static var leaseRequest: [UInt8] {
    let lease = LeaseRequest(
      ring: LockScope(prefix: "shards").id,
      size: 3,
      interval: .milliseconds(500),
      isPreVote: false
    )
    return packet(.request) { Inquiry.write(Inquiry.Request.lease(lease), sequence, to: &$0) }
  }

  private static func leaseReply(askers: [MemberKey]?) -> [UInt8] {
    let lease = LeaseReply(ring: LockScope(prefix: "shards").id, askers: askers)
    return packet(.reply) { Inquiry.write(Inquiry.Reply.lease(lease), sequence, to: &$0) }
  }

  private static var roster: Roster {
    Roster(founding: 300, sets: [.init(number: 1, voters: [MemberKey(bob)])])
  }

  private static var voteRequest: [UInt8] {
    var request = VoteRequest(roster: roster)
    (request.hasLease, request.memory, request.highestEpoch) = (true, .milliseconds(500), 301)
    return packet(.request) { Inquiry.write(Inquiry.Request.vote(request), sequence, to: &$0) }
  }

  private static var vote: [UInt8] {
    var vote = Vote(roster: roster)
    (vote.agrees, vote.isActive, vote.highestEpoch) = (true, true, 301)
    (vote.longestMemory, vote.list.end, vote.list.listedCount) = (.milliseconds(500), 1, 1)
    vote.list.changes = [.init(MemberKey(bob), isListed: true)]
    return packet(.reply) { Inquiry.write(Inquiry.Reply.vote(vote), sequence, to: &$0) }
  }

  private static var announcement: [UInt8] {
    var header = RingAnnouncement.Header(rules: 0x0123_4567_89AB_CDEF, isReady: true)
    header.usesMajority = true
    header.place = 2
    let lock = ListedLock(LockID(prefix: "shards", key: "7"), .held)
    return RingAnnouncement(header, locks: [lock], name: "shards").encoded(sizeLimit: 1_000)
  }

  private static var hello: [UInt8] {
    var payload: [UInt8] = []
    Hello(label: label, purpose: .sync, instance: 0x1122_3344_5566_7788).write(to: &payload)
    let head = Section.begin(MemberKey(bob), in: &payload)
    Section.write(identity: bob, to: &payload)
    Section.write(claim(of: MemberStatus()), to: &payload)
    Introduction(flags: .vouches).write(to: &payload)
    Section.end(head, in: &payload)
    return frame(.hello, payload)
  }

  private static var refusal: [UInt8] {
    frame(.refusal, [RefusalCode.versionMismatch.rawValue, 1, 2])
  }

  private static var done: [UInt8] { frame(.done, []) }

  private static var continued: [UInt8] {
    frame(.delta, isContinued: true, [1, 2, 3]) + frame(.delta, [4])
  }

  private static var inquiry: [UInt8] {
    var payload: [UInt8] = []
    let lock = LockRequest(id: LockID(prefix: "shards", key: "7"), epoch: 300, isHeld: false)
    Inquiry.write(.locks([lock]), sequence, to: &payload)
    return frame(.inquiry, payload)
  }

  private static var snapshot: [UInt8] {
    var bytes: [UInt8] = []
    let head = Section.begin(MemberKey(bob), in: &bytes)
    let runs = Section.begin(tag: Section.Tag.retained, in: &bytes)
    for number: UInt64 in [2, 3, 5, 1] { bytes.appendVarint(number) }
    Section.end(runs, in: &bytes)
    let state = Section.beginState(
      isSnapshot: true,
      compacted: 12,
      base: 10,
      end: 20,
      horizon: 20,
      in: &bytes
    )
    let entry = StoredEntry(key: "k", value: Array("v".utf8), version: 20, isDeleted: false)
    entry.write(after: 10, to: &bytes)
    Section.markComplete(state, in: &bytes)
    Section.end(state, in: &bytes)
    Section.end(head, in: &bytes)
    return bytes
  }
}
