import GrapevineCore
import Testing

/// Tests that pushes, pings, acks, requests and replies round-trip, and that malformed ones are
/// rejected.
struct ProbeRoundTripTests {
  private static let seeds = 0..<300 as Range<UInt64>

  private static func key(_ random: inout Xoshiro256) -> MemberKey {
    MemberKey(rawValue: random.next())
  }

  private static func sequence(_ random: inout Xoshiro256) -> SequenceNumber {
    SequenceNumber(truncatingIfNeeded: random.next())
  }

  private static func claim(_ random: inout Xoshiro256) -> Section.StatusClaim {
    Section.StatusClaim(
      status: MemberStatus(
        incarnation: RoundTripTests.number(&random),
        state: MemberState.allCases[random.index(3)],
        suspectedBy: (0..<random.index(4)).map { _ in key(&random) }
      ),
      age: RoundTripTests.number(&random),
      endpoint: RoundTripTests.endpoint(&random)
    )
  }

  private static func append(
    _ claim: Section.StatusClaim,
    of key: MemberKey,
    to bytes: inout [UInt8]
  ) {
    let head = Section.begin(key, in: &bytes)
    Section.write(claim, to: &bytes)
    Section.end(head, in: &bytes)
  }

  /// Returns the error from decoding `bytes`, or nil if they are valid.
  private static func fault(
    in bytes: [UInt8],
    _ read: (Span<UInt8>, inout WireReader) throws(MalformedDatagram) -> Void
  ) -> MalformedDatagram? {
    var reader = WireReader(0..<bytes.count)
    do throws(MalformedDatagram) {
      try read(bytes.span, &reader)
      return nil
    } catch {
      return error
    }
  }

  @Test func `pushes round-trip`() throws {
    for seed in Self.seeds {
      var random = Xoshiro256(seed: seed)
      let head = PushHeader(
        hops: UInt8(random.number(in: 1...127)),
        arc: Arc(lower: Self.key(&random), upper: Self.key(&random)),
        isLocal: random.chance(1, outOf: 2)
      )
      var bytes: [UInt8] = []
      head.write(to: &bytes)
      #expect(bytes.count == PushHeader.size)
      var claims: [(key: MemberKey, claim: Section.StatusClaim)] = []
      for _ in 0...random.index(3) {
        claims.append((Self.key(&random), Self.claim(&random)))
        Self.append(claims[claims.count - 1].claim, of: claims[claims.count - 1].key, to: &bytes)
      }
      var reader = WireReader(0..<bytes.count)
      #expect(try PushHeader.read(bytes.span, &reader) == head)
      try PushHeader.validate(bytes.span, reader)
      let isRationed = PushHeader.isRateLimited(bytes.span, reader)
      #expect(isRationed)
      for (key, claim) in claims {
        let section = try Section.read(bytes.span, &reader)
        #expect(section.key == key && section.claim == claim)
      }
      #expect(reader.isAtEnd)
    }
  }

  @Test func `a push is not rate-limited if any section has key updates or a new member`() {
    let state = HandMadeSection(end: 3, entries: [Samples.entry("a", "b", at: 3)]).bytes()
    let id = MemberID(name: "other", generation: 1)
    let newcomer = FakePeer.section(of: id)
    let returned = FakePeer.section(of: id, MemberStatus(incarnation: 1))
    for (bytes, isRationed) in [
      (returned, true), (newcomer, false), (state, false), (returned + state, false),
      (newcomer + returned, false), (returned + returned, true),
    ] {
      let isFound = PushHeader.isRateLimited(bytes.span, WireReader(0..<bytes.count))
      #expect(isFound == isRationed)
    }
  }

  @Test func `a push needs a hop count and a complete section, with no trailing bytes`() {
    let read = { (span: Span<UInt8>, reader: inout WireReader) throws(MalformedDatagram) in
      _ = try PushHeader.read(span, &reader)
      try PushHeader.validate(span, reader)
    }
    var bytes: [UInt8] = []
    PushHeader(hops: 1, arc: Arc(lower: .highest, upper: .lowest)).write(to: &bytes)
    #expect(Self.fault(in: bytes, read) == .malformed)
    bytes += FakePeer.section(of: MemberID(name: "a", generation: 1))
    #expect(Self.fault(in: bytes, read) == nil)
    #expect(Self.fault(in: Array(bytes.dropLast()), read) == .malformed)
    #expect(Self.fault(in: bytes + [0], read) == .malformed)
    bytes[0] = 0
    #expect(Self.fault(in: bytes, read) == .malformed)
  }

  @Test func `pings and acks round-trip, with and without the target's status`() throws {
    for seed in Self.seeds {
      var random = Xoshiro256(seed: seed)
      let ping = Ping(sequence: Self.sequence(&random), target: Self.key(&random))
      var bytes: [UInt8] = []
      ping.writeHeader(to: &bytes)
      let claim = random.chance(1, outOf: 2) ? Self.claim(&random) : nil
      if let claim { Self.append(claim, of: ping.target, to: &bytes) }
      var reader = WireReader(0..<bytes.count)
      let read = try Ping.read(bytes.span, &reader)
      #expect(read.sequence == ping.sequence && read.target == ping.target)
      #expect(read.section?.claim == claim && (read.section == nil) == (claim == nil))
      #expect(reader.isAtEnd)
    }
  }

  @Test func `a ping may carry only one section, about its target`() {
    let read = { (span: Span<UInt8>, reader: inout WireReader) throws(MalformedDatagram) in
      _ = try Ping.read(span, &reader)
    }
    let id = MemberID(name: "a", generation: 1)
    var bytes: [UInt8] = []
    Ping(sequence: 1, target: MemberKey(id)).writeHeader(to: &bytes)
    #expect(Self.fault(in: Array(bytes.dropLast()), read) == .malformed)
    let whole = bytes + FakePeer.section(of: id)
    #expect(Self.fault(in: whole, read) == nil)
    #expect(Self.fault(in: whole + FakePeer.section(of: id), read) == .malformed)
    let other = FakePeer.section(of: MemberID(name: "b", generation: 1))
    #expect(Self.fault(in: bytes + other, read) == .malformed)
  }

  @Test func `ping requests, version requests and version replies round-trip`() throws {
    for seed in Self.seeds {
      var random = Xoshiro256(seed: seed)
      let asked = PingRequest(sequence: Self.sequence(&random), target: Self.key(&random))
      var bytes: [UInt8] = []
      asked.write(to: &bytes)
      var reader = WireReader(0..<bytes.count)
      #expect(try PingRequest.read(bytes.span, &reader) == asked)

      bytes = []
      Inquiry.write(.version, asked.sequence, to: &bytes)
      reader = WireReader(0..<bytes.count)
      let question = try Inquiry.readRequest(bytes.span, &reader)
      #expect(question.sequence == asked.sequence && question.request == .version)

      let version = RoundTripTests.number(&random)
      bytes = []
      Inquiry.write(.version(version), asked.sequence, to: &bytes)
      reader = WireReader(0..<bytes.count)
      let answer = try Inquiry.readReply(bytes.span, &reader)
      #expect(answer.sequence == asked.sequence && answer.reply == .version(version))
    }
  }

  @Test func `relayed requests round-trip, and can't be nested`()
    throws
  {
    let read = { (span: Span<UInt8>, reader: inout WireReader) throws(MalformedDatagram) in
      _ = try Inquiry.readRequest(span, &reader)
    }
    var random = Xoshiro256(seed: 9)
    let lease = LeaseRequest(ring: random.next(), size: 3, interval: .zero, isPreVote: true)
    for question: Inquiry.Request in [.version, .lease(lease)] {
      for hops in 0...Inquiry.Route.hopLimit + 1 {
        let route = Inquiry.Route(target: Self.key(&random), hops: hops)
        let request = Inquiry.Request.relayed(question, route)
        var bytes: [UInt8] = []
        Inquiry.write(request, 9, to: &bytes)
        guard (1...Inquiry.Route.hopLimit).contains(hops) else {
          #expect(Self.fault(in: bytes, read) == .malformed)
          continue
        }
        var reader = WireReader(0..<bytes.count)
        #expect(try Inquiry.readRequest(bytes.span, &reader) == (9, request))
        for size in 0..<bytes.count {
          #expect(Self.fault(in: Array(bytes[..<size]), read) == .malformed, "\(size) bytes")
        }
        bytes = []
        Inquiry.write(.relayed(request, route), 9, to: &bytes)
        #expect(Self.fault(in: bytes, read) == .unknownKind)
      }
    }
  }

  @Test func `lock requests and replies round-trip`() throws {
    var random = Xoshiro256(seed: 8)
    for answer in LockAnswer.allCases {
      let sequence = Self.sequence(&random)
      let id = LockID(rawValue: random.next())
      let epoch = RoundTripTests.number(&random)
      var bytes: [UInt8] = []
      let asked = LockRequest(id: id, epoch: epoch, isHeld: answer == .held)
      Inquiry.write(.locks([asked]), sequence, to: &bytes)
      var reader = WireReader(0..<bytes.count)
      let question = try Inquiry.readRequest(bytes.span, &reader)
      #expect(question.sequence == sequence)
      #expect(question.request == .locks([asked]))
      bytes = []
      let reply = LockReply(id: id, epoch: epoch, answer: answer)
      Inquiry.write(.locks([reply]), sequence, to: &bytes)
      reader = WireReader(0..<bytes.count)
      let read = try Inquiry.readReply(bytes.span, &reader)
      #expect(read.sequence == sequence && read.reply == .locks([reply]))
      bytes[bytes.count - 1] = UInt8(LockAnswer.allCases.count)
      reader = WireReader(0..<bytes.count)
      #expect(throws: MalformedDatagram.malformed) { try Inquiry.readReply(bytes.span, &reader) }
    }
  }

  @Test func `a batch is read whatever its unused number is`() throws {
    // As 0.7.0 sends it, with 1,000 in that field.
    let bytes: [UInt8] = [9, 0, 0, 0, 4, 0, 0xE8, 0x07, 7, 0, 0, 0, 0, 0, 0, 0, 3, 1]
    var (first, second) = (WireReader(0..<bytes.count), WireReader(0..<bytes.count))
    let request = LockRequest(id: LockID(rawValue: 7), epoch: 3, isHeld: true)
    #expect(try Inquiry.readRequest(bytes.span, &first).request == .locks([request]))
    let reply = LockReply(id: request.id, epoch: 3, answer: .held)
    #expect(try Inquiry.readReply(bytes.span, &second).reply == .locks([reply]))
  }

  @Test(arguments: [0, 1, LockFormat.batchLimit, LockFormat.batchLimit + 1])
  func `lock batches round-trip up to their size limit`(count: Int) throws {
    var random = Xoshiro256(seed: 8)
    let replies = (0..<count).map { index in
      LockReply(
        id: LockID(rawValue: random.next()),
        epoch: RoundTripTests.number(&random),
        answer: LockAnswer.allCases[index % LockAnswer.allCases.count]
      )
    }
    let requests = replies.map { LockRequest(id: $0.id, epoch: $0.epoch, isHeld: $0.epoch > 99) }
    let request = Inquiry.Request.locks(requests)
    let reply = Inquiry.Reply.locks(replies)
    var (asked, answered): ([UInt8], [UInt8]) = ([], [])
    Inquiry.write(request, 9, to: &asked)
    Inquiry.write(reply, 9, to: &answered)
    var (first, second) = (WireReader(0..<asked.count), WireReader(0..<answered.count))
    let readRequest = try? Inquiry.readRequest(asked.span, &first).request
    let readReply = try? Inquiry.readReply(answered.span, &second).reply
    #expect(readRequest == (count <= LockFormat.batchLimit ? request : nil))
    #expect(readReply == (count <= LockFormat.batchLimit ? reply : nil))
  }

  @Test func `a request or reply that is truncated, too long or of an unknown topic is rejected`() {
    var request: [UInt8] = []
    Inquiry.write(.version, 9, to: &request)
    var reply: [UInt8] = []
    Inquiry.write(.version(300), 9, to: &reply)
    var relay: [UInt8] = []
    PingRequest(sequence: 9, target: .lowest).write(to: &relay)
    let cases: [([UInt8], (Span<UInt8>, inout WireReader) throws(MalformedDatagram) -> Void)] = [
      (
        request,
        { (span, reader) throws(MalformedDatagram) in
          _ = try Inquiry.readRequest(span, &reader)
        }
      ),
      (
        reply,
        { (span, reader) throws(MalformedDatagram) in
          _ = try Inquiry.readReply(span, &reader)
        }
      ),
      (
        relay,
        { (span, reader) throws(MalformedDatagram) in
          _ = try PingRequest.read(span, &reader)
        }
      ),
    ]
    for (index, (bytes, read)) in cases.enumerated() {
      #expect(Self.fault(in: bytes, read) == nil)
      #expect(Self.fault(in: bytes + [0], read) == .malformed)
      for size in 0..<bytes.count {
        #expect(Self.fault(in: Array(bytes[..<size]), read) == .malformed, "\(size) bytes")
      }
      guard index < 2 else { continue }
      var other = bytes
      other[4] = 255
      #expect(Self.fault(in: other, read) == .unknownKind)
    }
  }
}
