import TestSupport
import GrapevineCore
import Testing

/// Tests a member that is reachable by datagrams but not by streams.
struct PacketOnlyTests {
  /// Creates a cluster of four, then blocks streams between the last engine and `others`.
  private func pump(without others: Set<Int>) throws -> Pump {
    var pump = Pump()
    for name in ["a", "b", "c", "d"] { _ = pump.add(name) }
    for index in 1..<4 { _ = pump.join(index, to: 0) }
    pump.run(for: .seconds(10))
    pump.isStreamLost = { from, to in
      (from == 3 && others.contains(to)) || (to == 3 && others.contains(from))
    }
    try pump.set(3, "large", String(repeating: "x", count: 70_000))
    pump.run(for: .seconds(60))
    try pump.set(3, "small", "value")
    pump.run(for: .seconds(10))
    for engine in pump.engines {
      #expect(engine.liveMemberCount == 4 && engine.metrics.accusationsOut == 0)
    }
    return pump
  }

  @Test func `a large value replicates through a member whose streams work`() throws {
    let pump = try pump(without: [0, 1])
    for engine in pump.engines {
      #expect(engine.entry("large", of: "d")?.value.count == 70_000)
      #expect(engine.entry("small", of: "d")?.text == "value")
    }
  }

  @Test func `a busy peer sends parcels, and streams again once it has capacity`() throws {
    var configuration = GossipConfiguration()
    configuration.inboundStreamLimit = 1
    configuration.streamTimeout = .seconds(600)
    var pump = Pump()
    let owner = pump.add("owner", configuration)
    let reader = pump.add("reader")
    _ = pump.join(reader, to: owner)
    let held = pump.engines[owner].streamAccepted(from: FakePeer.endpoint, now: pump.now)
    pump.isStreamLost = { from, _ in from == owner }
    try pump.set(owner, "large", String(repeating: "x", count: 70_000))
    pump.run(for: .seconds(70))
    #expect(pump.engines[reader].entry("large", of: "owner")?.value.count == 70_000)
    pump.engines[owner].streamClosed(held, .reset, now: pump.now)
    try pump.set(owner, "large", String(repeating: "y", count: 70_000))
    pump.run(for: .seconds(2))
    #expect(pump.engines[reader].metrics.streamBytesIn > 70_000)
  }

  @Test func `a member without working streams replicates, and the failures are counted`() throws {
    let pump = try pump(without: [0, 1, 2])
    for engine in pump.engines[..<3] {
      #expect(engine.entry("large", of: "d")?.value.count == 70_000)
      #expect(engine.metrics.streamsFailed > 0)
    }
  }
}

/// Tests a member that is reachable by streams but not by datagrams.
struct StreamOnlyTests {
  /// Creates a cluster of four, then drops all datagrams to and from the last engine.
  private func pump() -> Pump {
    var pump = Pump()
    for name in ["a", "b", "c", "d"] { _ = pump.add(name) }
    for index in 1..<4 { _ = pump.join(index, to: 0) }
    pump.run(for: .seconds(10))
    pump.isLost = { $0.from == 3 || $0.to == 3 }
    pump.forget()
    return pump
  }

  private func value(_ key: String, of name: String, at engine: Engine) -> String? {
    engine.entry(key, of: name)?.text
  }

  @Test(.slow) func `changes replicate by stream to and from a member without datagrams`() throws {
    var pump = pump()
    for round in 1...3 {
      try pump.set(3, "key", "\(round)")
      try pump.set(0, "key", "\(round)")
      // Allow for a few intervals of silence plus the longest delay between two streams.
      pump.run(for: .seconds(10))
      for engine in pump.engines {
        #expect(value("key", of: "d", at: engine) == "\(round)")
        #expect(value("key", of: "a", at: engine) == "\(round)")
      }
    }
    #expect(Set(pump.engines.map(\.fingerprint)).count == 1)
    for engine in pump.engines { #expect(engine.liveMemberCount == 4) }
  }

  @Test(.slow) func `a cluster that loses all datagrams keeps working by streams`() throws {
    var pump = pump()
    pump.isLost = { _ in true }
    for round in 1...3 {
      for index in 0..<4 { try pump.set(index, "key", "\(round)") }
      pump.run(for: .seconds(20))
      for engine in pump.engines {
        for name in ["a", "b", "c", "d"] {
          #expect(value("key", of: name, at: engine) == "\(round)")
        }
        #expect(engine.liveMemberCount == 4)
      }
    }
  }

  @Test(.slow) func `an idle cluster opens few streams to a member without datagrams`() {
    var pump = pump()
    pump.run(for: .seconds(60))
    let before = pump.engines.map(\.metrics.streamFallbacks)
    let minutes: UInt64 = Environment.isBrief ? 2 : 10
    pump.run(for: .seconds(60 * minutes))
    for (engine, count) in zip(pump.engines, before) {
      // At most one stream every eight intervals to each of three members.
      #expect(engine.metrics.streamFallbacks - count <= 3 * 15 * minutes)
    }
    #expect(pump.engines[0].metrics.streamFallbacks - before[0] >= 5 * minutes)
  }

  @Test(.slow) func `fallback streams stop when datagrams work again`() {
    var pump = pump()
    pump.run(for: .seconds(60))
    pump.isLost = { _ in false }
    pump.run(for: .seconds(10))
    let before = pump.engines.map(\.metrics.streamsOut)
    pump.run(for: .seconds(600))
    #expect(pump.engines.map(\.metrics.streamsOut) == before)
  }
}
