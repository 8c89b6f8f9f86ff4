internal import EvalScenarios
internal import GrapevineCore

// Benchmarks of encoding and decoding each kind of packet, including its header.
extension Benchmark {
  static let wireBenchmarks = Array(packets.joined())

  private static let packets: [[Benchmark]] = [
    packet("heartbeat", .heartbeat, { try Heartbeat.read($0, &$1).fingerprint }) { bytes, index in
      let fingerprint = 0x9E37_79B9_7F4A_7C15 &* UInt64(index)
      Heartbeat(fingerprint: fingerprint, memberCount: 1_000, isScheduled: true).write(to: &bytes)
    },
    // A digest lists the members in a small cluster, and has range sums in a large cluster.
    packet("digest", .digest, each: (entryCount, "members"), readDigest) { bytes, _ in
      DigestRange(lower: .lowest, upper: .highest, body: .entries(count: entries.count))
        .write(to: &bytes)
      for entry in entries { entry.write(to: &bytes) }
    },
    packet("sums", .digest, each: (sumCount, "sums"), readDigest) { bytes, _ in
      for sum in sums { sum.write(to: &bytes) }
    },
    // Forty entries of one member, about 900 bytes.
    packet("delta", .delta, each: (entryCount, "entries"), readDelta) { [record] bytes, _ in
      bytes.append(Delta.Flags.final.rawValue)
      write(record, to: &bytes)
    },
    // One changed key.
    packet("push", .push, readPush) { [record = Sample.record(1, entryCount: 1)] bytes, index in
      PushHeader(hops: 1, arc: Arc(excluding: MemberKey(rawValue: UInt64(index)))).write(to: &bytes)
      write(record, to: &bytes)
    },
    packet("ping", .ping, readPing) { ping($1).writeHeader(to: &$0) },
    packet("ping-request", .pingRequest, { try UInt64(PingRequest.read($0, &$1).sequence) }) {
      PingRequest(sequence: UInt32($1), target: target).write(to: &$0)
    },
    // An ack from a member that refutes the status carried by the ping.
    packet("ack", .ack, readPing) { bytes, index in
      ping(index).writeHeader(to: &bytes)
      let head = Section.begin(target, in: &bytes)
      Section.write(claim, to: &bytes)
      Section.end(head, in: &bytes)
    },
    // A version request and a lock request, followed by their replies.
    packet("request", .request, readRequest) { Inquiry.write(.version, UInt32($1), to: &$0) },
    packet("lock-request", .request, readRequest) { bytes, index in
      let lock = LockRequest(id: LockID(rawValue: 7), epoch: 3, isHeld: false)
      Inquiry.write(.locks([lock]), UInt32(index), to: &bytes)
    },
    packet("reply", .reply, readReply) { Inquiry.write(.version(10_000), UInt32($1), to: &$0) },
    packet("lock-reply", .reply, readReply) { bytes, index in
      let lock = LockReply(id: LockID(rawValue: 7), epoch: 3, answer: .free)
      Inquiry.write(.locks([lock]), UInt32(index), to: &bytes)
    },
  ]

  /// Returns the two benchmarks for a packet: encoding into a reused buffer, and decoding.
  private static func packet(
    _ name: String,
    _ kind: PacketKind,
    each output: Output = (1, "packets"),
    _ decode: @escaping Decode,
    encode: @escaping @Sendable (_ bytes: inout [UInt8], _ index: Int) -> Void
  ) -> [Benchmark] {
    let count = output.count > 1 ? 1_024 : 16_384
    let encoding = Benchmark("wire.\(name).encode", times: count, each: output) {
      let header = Sample.header(kind)
      var bytes: [UInt8] = []
      return { count in
        for index in 0..<count {
          bytes.removeAll(keepingCapacity: true)
          header.write(to: &bytes)
          encode(&bytes, index)
        }
      }
    }
    let decoding = Benchmark("wire.\(name).decode", times: count, each: output) {
      let label = PacketHeader.hash(label: nil)
      var bytes = Sample.packet(kind)
      encode(&bytes, 1)
      return { [bytes] count in
        try loop(count) { _ in
          let sender = try PacketHeader.read(bytes.span, label: label).sender.rawValue
          var reader = WireReader(PacketHeader.size..<bytes.count)
          return try sender &+ decode(bytes.span, &reader)
        }
      }
    }
    return [encoding, decoding]
  }
}

// MARK: Packet contents
extension Benchmark {
  private static let entryCount = 40
  private static let sumCount = 16
  private static let record = Sample.record(1, entryCount: entryCount)
  private static let target = Sample.key(1)
  private static let claim =
    Section.StatusClaim(status: MemberStatus(incarnation: 2), age: 0, endpoint: Sample.endpoint(1))

  private static let entries = Sample.inKeyOrder(0..<entryCount).map { index in
    let progress = GrapevineCore.Progress(version: 10_000 + Version(index), compacted: 3_000)
    return DigestEntry(key: Sample.key(index), progress: progress, statusHash: 0x9E37_79B9)
  }

  private static let sums = (0..<UInt64(sumCount)).map { (part: UInt64) in
    DigestRange(
      lower: MemberKey(rawValue: part << 60),
      upper: MemberKey(rawValue: part << 60 | (1 << 60 - 1)),
      body: .fingerprint(0x9E37_79B9_7F4A_7C15 &* part, memberCount: 6_250)
    )
  }

  private static func ping(_ index: Int) -> Ping { Ping(sequence: UInt32(index), target: target) }

  private static func write(_ record: MemberRecord, to bytes: inout [UInt8]) {
    var all = PendingSection(key: record.key, replica: .none)
    let now = Sample.startTime
    _ = record.write(&all, to: &bytes, limit: 1_400, share: 1_400, entryLimit: 1_400, now: now)
  }
}

// MARK: Body decoders
extension Benchmark {
  private typealias Decode = @Sendable (Span<UInt8>, inout WireReader) throws -> UInt64

  private static let readPing: Decode = { try UInt64(Ping.read($0, &$1).sequence) }
  private static let readRequest: Decode = { try UInt64(Inquiry.readRequest($0, &$1).sequence) }
  private static let readReply: Decode = { try UInt64(Inquiry.readReply($0, &$1).sequence) }

  private static let readDelta: Decode = { bytes, reader in
    try Delta.validate(bytes, reader)
    return UInt64(reader.remaining)
  }

  private static let readPush: Decode = { bytes, reader in
    let head = try PushHeader.read(bytes, &reader)
    try PushHeader.validate(bytes, reader)
    return UInt64(head.hops)
  }

  private static let readDigest: Decode = { bytes, reader in
    try DigestRange.validate(bytes, reader)
    var sum: UInt64 = 0
    while !reader.isAtEnd {
      switch try DigestRange.read(bytes, &reader).body {
      case .fingerprint(let fingerprint, _): sum &+= fingerprint
      case .entries(let count), .wanted(let count):
        for _ in 0..<count { sum &+= try DigestEntry.read(bytes, &reader).progress.version }
      }
    }
    return sum
  }
}
