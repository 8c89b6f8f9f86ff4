internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore

// Benchmarks of the engine: handling one packet, change or read, and exchanges between engines.
extension Benchmark {
  static let engineBenchmarks: [Benchmark] = [
    Benchmark("engine.heartbeat.receive", times: 8_192, each: (1, "heartbeats"), heartbeats),
    Benchmark("engine.delta.apply-100", times: 256, each: (100, "entries")) { try delta { _ in } },
    // The same without per-key events, which real nodes always emit. The difference from the
    // benchmark above is the cost of those events.
    Benchmark("engine.delta.apply-100-untold", times: 256, each: (100, "entries")) {
      try delta { $0.reportsEntries = false }
    },
    // Answers a digest from a node that knows no members.
    Benchmark("engine.delta.fill-10000", times: 8, each: (1, "answers")) {
      var digest = Sample.packet(.digest, from: 1)
      DigestRange(lower: .lowest, upper: .highest, body: .entries(count: 0)).write(to: &digest)
      return answerRepeatedly(try Sample.engine(0, of: 10_000, version: 1), to: digest)
    },
    Benchmark("engine.digest.compare-100000", times: 16, each: (1, "digests"), compareDigest),
    Benchmark("engine.push.forward-64", times: 1_024, each: (1, "pushes")) { try push(64) },
    Benchmark("engine.push.forward-1000", times: 128, each: (1, "pushes")) { try push(1_000) },
    // A single node changes one of 64 keys.
    Benchmark("engine.set", times: 4_096, each: (1, "changes")) {
      var engine = try Sample.engine(0, of: 1)
      return { [changes] count in
        for index in 0..<count {
          _ = try engine.update(changes[index % 128], now: Sample.startTime)
        }
      }
    },
    // Lists 1,000 members with one entry each.
    Benchmark("engine.members-1000", times: 16, each: (1_000, "members")) {
      let engine = try Sample.engine(0, of: 1_000, version: 1)
      return { count in loop(count) { _ in engine.members(now: Sample.startTime).count } }
    },
    // One interval (500 ms) of two converged engines.
    Benchmark("engine.exchange.idle", times: 1_024, each: (1, "intervals")) {
      var pair = try EngineGroup.pair()
      return { count in pair.run(for: pair.interval * count) }
    },
    // One engine changes a key. The two engines then exchange heartbeats, digests and deltas until
    // the second engine has the change.
    Benchmark("engine.exchange.differ", times: 256, each: (1, "exchanges")) {
      var pair = try EngineGroup.pair()
      return { [changes] count in
        for index in 0..<count {
          try pair.update(changes[index % 128])
          try pair.settle()
        }
      }
    },
    // One interval (500 ms) of one member in an idle cluster of 64.
    Benchmark("engine.idle-64", times: 64 * 32, each: (1, "intervals")) {
      var group = try EngineGroup(memberCount: 64)
      return { count in group.run(for: group.interval * count / 64) }
    },
    Benchmark("engine.round.leave-100000", times: 256, each: (1, "intervals"), departures),
  ]

  /// Changes that cycle through 64 keys, so that each change gives its key a different value.
  private static let changes = (0..<128).map { [Change.set("key-\($0 % 64)", to: "value-\($0)")] }

  /// Receives four heartbeats per interval from each observed member, in a cluster of 64.
  ///
  /// Timers don't run here. `engine.idle-64` measures their cost.
  private static func heartbeats() throws -> Work {
    var group = try EngineGroup(memberCount: 64)
    var scheduled = [Int](repeating: 0, count: 64)
    var packets = [[UInt8]](repeating: [], count: 64)
    group.run(for: group.interval * 12) { source, target, packet in
      let isHeartbeat = packet[3] == PacketKind.heartbeat.rawValue
      guard target == 0, isHeartbeat, packet[16] & Heartbeat.scheduledFlag != 0 else { return }
      scheduled[source] += 1
      packets[source] = packet
    }
    // Keep only the members that member 0 observes. They send it a scheduled heartbeat in every
    // rotation, whereas other members do so only occasionally.
    let observed = packets.indices.filter { scheduled[$0] >= 3 }
    guard !observed.isEmpty else { throw CommandError("a member observes no other") }
    var (engine, now) = (group[0], group.now)
    return { count in
      for index in 0..<count {
        let member = observed[index % observed.count]
        if member == observed[0] { now = now + group.interval / 4 }
        let packet = packets[member]
        engine.receive(packet.span, from: Sample.endpoint(member), now: now)
      }
      var bytes: [UInt8] = []
      blackHole(engine.metrics.heartbeatsIn + Sample.drain(&engine, into: &bytes))
    }
  }

  /// Applies a delta packet with 100 new entries, and drains the resulting events.
  private static func delta(_ adjust: (inout Engine) -> Void) throws -> Work {
    var pair = try EngineGroup.pair()
    try pair.update((0..<100).map { .set("key-\(1_000 + $0)", to: "value-\(10_000 + $0)") })
    var (engine, delta) = (pair[1], [UInt8]())
    pair.run(for: pair.interval * 4) { _, _, packet in
      if packet.count > delta.count { delta = packet }
    }
    var informed = engine
    informed.receive(delta.span, from: Sample.endpoint(0), now: Sample.startTime)
    guard informed.fingerprint == pair[0].fingerprint else {
      throw CommandError("100 entries did not come in one packet")
    }
    adjust(&engine)
    return { [engine, delta] count in
      loop(count) { _ in
        // Use a fresh copy of the engine, so that every entry is new to it. The copy is nearly
        // free.
        var engine = engine
        engine.receive(delta.span, from: Sample.endpoint(0), now: Sample.startTime)
        while engine.nextEvent() != nil {}
        return engine.stateSize
      }
    }
  }

  /// Runs gossip intervals in a cluster of 100,000 members, while one member leaves per interval.
  ///
  /// Each departed member expires a minute later.
  private static func departures() throws -> Work {
    var engine = try Sample.engine(0, of: 100_000)
    var (now, leaver) = (Sample.startTime, 1)
    var bytes: [UInt8] = []
    func runInterval() throws {
      let end = now + engine.configuration.interval
      while engine.nextDeadline <= end {
        now = max(now, engine.nextDeadline)
        engine.advance(to: now)
        try Sample.answerPings(of: &engine, now: now, &bytes)
      }
      now = end
    }
    // Run the first rounds before the measurement, because they compute the node's observers.
    for _ in 0..<4 { try runInterval() }
    return { count in
      for _ in 0..<count {
        leaver += 1
        let packet = Sample.introduction([leaver], status: MemberStatus(state: .left))
        engine.receive(packet.span, from: Sample.endpoint(leaver), now: now)
        try runInterval()
      }
      guard engine.liveMemberCount == 100_001 - leaver else {
        throw CommandError("\(engine.liveMemberCount) members live after \(leaver - 1) left")
      }
    }
  }

  /// Handles a digest of 100,000 members in which one range sum differs, and replies with details
  /// of that range.
  private static func compareDigest() throws -> Work {
    var engine = try Sample.engine(0, of: 100_000)
    // A heartbeat with a different fingerprint makes the engine send its range sums.
    var heartbeat = Sample.packet(.heartbeat, from: 1)
    Heartbeat(fingerprint: 1, memberCount: 100_000, isScheduled: true).write(to: &heartbeat)
    engine.receive(heartbeat.span, from: Sample.endpoint(1), now: Sample.startTime)
    var digest: [UInt8] = []
    guard engine.nextDatagram(into: &digest) != nil,
      digest[3] == PacketKind.digest.rawValue
    else { throw CommandError("no digest came") }
    digest.replaceSubrange(8..<16, with: heartbeat[8..<16])
    // Flip a bit in the first sum, which follows the range's kind and bounds.
    digest[PacketHeader.size + 17] ^= 1
    return answerRepeatedly(engine, to: digest)
  }

  /// Returns work in which the engine repeatedly answers a digest from member 1.
  private static func answerRepeatedly(_ engine: Engine, to digest: [UInt8]) -> Work {
    var engine = engine
    var bytes: [UInt8] = []
    return { count in
      for _ in 0..<count {
        engine.receive(digest.span, from: Sample.endpoint(1), now: Sample.startTime)
        let packetCount = Sample.drain(&engine, into: &bytes)
        guard packetCount > 0 else { throw CommandError("a digest was not answered") }
      }
    }
  }

  /// Receives a push of one changed key, forwards the push along its arc, and applies the change.
  private static func push(_ memberCount: Int) throws -> Work {
    // Start high enough that all versions have the same encoded size.
    var version: Version = 1 << 21
    var engine = try Sample.engine(0, of: memberCount, version: version)
    let origin = Sample.key(1)
    var packet = Sample.packet(.push, from: 1)
    PushHeader(hops: 1, arc: Arc(excluding: origin)).write(to: &packet)
    let headSize = packet.count
    var entry: [UInt8] = []
    Sample.entry(1).write(after: 0, to: &entry)
    var bytes: [UInt8] = []
    return { count in
      var sum = 0
      for _ in 0..<count {
        packet.removeLast(packet.count - headSize)
        let head = Section.begin(origin, in: &packet)
        Sample.writeState(entry, base: version, end: version + 1, to: &packet)
        Section.end(head, in: &packet)
        version += 1
        engine.receive(packet.span, from: Sample.endpoint(1), now: Sample.startTime)
        sum += Sample.drain(&engine, into: &bytes)
      }
      guard sum >= count else { throw CommandError("a push was not forwarded") }
    }
  }
}
