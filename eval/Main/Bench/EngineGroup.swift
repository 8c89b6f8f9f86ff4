internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore

/// A cluster of engines for benchmarks, with instant packet delivery and a manually advanced clock.
struct EngineGroup {
  /// A callback that sees each packet before it is delivered.
  typealias PacketTap = (_ source: Int, _ target: Int, [UInt8]) -> Void

  let interval: Duration
  private(set) var now = Sample.startTime
  private var engines: [Engine]
  private var deadlines: [Instant] = []
  /// The engines that may have output to send.
  private var pendingEngines: [Int] = []
  /// A buffer that is reused to avoid allocations.
  private var packet: [UInt8] = []
  /// The other end of each open stream.
  private var farEnds: [StreamEnd: StreamEnd] = [:]

  private struct StreamEnd: Hashable {
    let engine: Int
    let id: StreamID
  }

  /// Creates engines, and runs them until they have converged and opened liveness connections.
  init(memberCount: Int, _ configuration: GossipConfiguration = GossipConfiguration()) throws {
    interval = configuration.interval
    engines = try (0..<memberCount).map { try Sample.engine($0, of: memberCount, configuration) }
    for index in engines.indices { deadlines.append(EngineGroup.deadline(of: &engines[index])) }
    run(for: interval * 100)
    guard engines.allSatisfy({ $0.fingerprint == engines[0].fingerprint }),
      engines.allSatisfy({ $0.liveMemberCount == memberCount })
    else { throw CommandError("\(memberCount) engines did not come to agree") }
    guard engines.allSatisfy({ $0.livenessCounts.watched > 0 }) else {
      throw CommandError("an engine has no liveness connection")
    }
  }

  /// Creates two engines with push disabled, and packets large enough for all entries.
  ///
  /// They send only heartbeats and the exchanges that heartbeats trigger.
  static func pair() throws -> EngineGroup {
    var configuration = GossipConfiguration()
    configuration.push = .off
    configuration.maximumPacketSize = 9_000
    return try EngineGroup(memberCount: 2, configuration)
  }

  /// Returns a copy of a member's engine.
  subscript(index: Int) -> Engine { engines[index] }

  /// Applies changes to the first member's own keys.
  mutating func update(_ changes: [Change]) throws {
    _ = try engines[0].update(changes, now: now)
    deadlines[0] = EngineGroup.deadline(of: &engines[0])
  }

  /// Advances the clock by `duration`, stopping at each engine's deadlines.
  mutating func run(for duration: Duration, _ tap: PacketTap = { _, _, _ in }) {
    let end = now + duration
    while step(until: end, tap) {}
    now = end
  }

  /// Advances the clock until the first two members have the same fingerprint.
  mutating func settle() throws {
    let end = now + interval * 1_000
    while EngineGroup.fingerprint(of: &engines[0]) != EngineGroup.fingerprint(of: &engines[1]) {
      guard step(until: end, { _, _, _ in }) else {
        throw CommandError("two engines do not come to agree")
      }
    }
  }

  /// Advances the clock to the next deadline, or returns false if that deadline is after `end`.
  private mutating func step(until end: Instant, _ tap: PacketTap) -> Bool {
    var next = 0
    for index in deadlines.indices where deadlines[index] < deadlines[next] { next = index }
    guard deadlines[next] <= end else { return false }
    now = max(now, deadlines[next])
    engines[next].advance(to: now)
    pendingEngines.append(next)
    while let index = pendingEngines.popLast() { deliver(from: index, tap) }
    return true
  }

  /// Delivers one engine's packets and stream actions to the other engines.
  private mutating func deliver(from index: Int, _ tap: PacketTap) {
    var packet: [UInt8] = []
    swap(&packet, &self.packet)
    while let endpoint = engines[index].nextDatagram(into: &packet) {
      let target = Sample.index(of: endpoint)
      tap(index, target, packet)
      engines[target].receive(packet.span, from: Sample.endpoint(index), now: now)
      pendingEngines.append(target)
      packet.removeAll(keepingCapacity: true)
    }
    swap(&packet, &self.packet)
    while let action = engines[index].nextStreamAction() { perform(action, for: index) }
    while engines[index].nextEvent() != nil {}
    deadlines[index] = EngineGroup.deadline(of: &engines[index])
  }

  private mutating func perform(_ action: StreamAction, for index: Int) {
    switch action {
    case .open(let id, let endpoint):
      let (source, target) = (Sample.endpoint(index), Sample.index(of: endpoint))
      let near = StreamEnd(engine: index, id: id)
      let far = StreamEnd(
        engine: target,
        id: engines[target].streamAccepted(from: source, now: now)
      )
      (farEnds[near], farEnds[far]) = (far, near)
      engines[index].streamOpened(id, from: source.port, now: now)
      pendingEngines.append(target)
    case .send(let id, let bytes):
      guard let far = farEnds[StreamEnd(engine: index, id: id)] else { return }
      engines[index].streamWrote(id, bytes.count, now: now)
      engines[far.engine].streamReceived(far.id, bytes.span, now: now)
      pendingEngines.append(far.engine)
    case .finish(let id): close(StreamEnd(engine: index, id: id), .ended)
    case .abort(let id): close(StreamEnd(engine: index, id: id), .reset)
    case .keepOpen: break
    }
  }

  private mutating func close(_ near: StreamEnd, _ closure: StreamClosure) {
    guard let far = farEnds.removeValue(forKey: near) else { return }
    farEnds[far] = nil
    engines[far.engine].streamClosed(far.id, closure, now: now)
    pendingEngines.append(far.engine)
  }

  // These helpers use `inout` to read in place. `engines[i].property` would copy the engine.

  private static func deadline(of engine: inout Engine) -> Instant { engine.nextDeadline }

  private static func fingerprint(of engine: inout Engine) -> UInt64 { engine.fingerprint }
}
