package import GrapevineCore

/// What a simulated process is doing.
package enum NodeState: Sendable, Hashable {
  case running
  /// Nothing is processed; what comes in waits in the system's buffers.
  case paused
  /// The process is gone: its host refuses connections and breaks off those it had.
  case dead
  /// The host is gone with it: nothing answers any more.
  case hostDead

  /// Says whether there is a process, be it asleep.
  package var isAlive: Bool { self == .running || self == .paused }
}

/// How a process ends.
package enum CrashKind: Sendable, Hashable {
  /// The process dies, the host lives and says so to those who ask.
  case process
  /// The host dies: silence.
  case host
}

/// Something that an engine told its driver.
package struct ObservedEvent: Sendable, Hashable {
  package let time: Instant
  package let node: Int
  package let event: EngineEvent
}

/// A slot for one process after the other of one name, with what the network keeps for it.
final class SimulatedNode {
  @exclusivity(unchecked) var engine: Engine
  @exclusivity(unchecked) var endpoint: Endpoint
  @exclusivity(unchecked) var configuration: GossipConfiguration
  @exclusivity(unchecked) var clock: NodeClock
  @exclusivity(unchecked) var state = NodeState.running
  @exclusivity(unchecked) var hasLeft = false
  /// Whether connections to it pass a proxy.
  @exclusivity(unchecked) var isProxied = false
  /// Its engine gave its name up to another process.
  @exclusivity(unchecked) var isSuperseded = false
  /// What the engine named as its deadline after its last input.
  @exclusivity(unchecked) var plannedDeadline = Instant.never
  /// The time of the wake-up in the heap that counts; later ones in it are void.
  @exclusivity(unchecked) var wakeTime = UInt64.max
  @exclusivity(unchecked) var streams: [StreamID: StreamHandle] = [:]
  @exclusivity(unchecked) var traffic = Traffic()
  @exclusivity(unchecked) var packetRate = PacketRate()
  /// What the counters showed when the process of now began.
  @exclusivity(unchecked) var trafficAtStart = Traffic()
  /// Datagrams that came while the process slept.
  @exclusivity(unchecked) var inbox: [Int] = []
  @exclusivity(unchecked) var inboxSize = 0
  @exclusivity(unchecked) var bandwidth: UInt64?
  @exclusivity(unchecked) var uplink = Line()
  @exclusivity(unchecked) var downlink = Line()
  @exclusivity(unchecked) var events = PeekableQueue<ObservedEvent>()
  @exclusivity(unchecked) var missedEventCount = 0

  init(engine: Engine, endpoint: Endpoint, configuration: GossipConfiguration, clock: NodeClock) {
    self.engine = engine
    self.endpoint = endpoint
    self.configuration = configuration
    self.clock = clock
  }

  func countPacketOut(at time: UInt64) {
    traffic.packetsOut += 1
    traffic.packetsPerSecondPeak = max(traffic.packetsPerSecondPeak, packetRate.count(at: time))
  }

  /// The engine's deadline.
  var deadline: Instant { read { $0.nextDeadline } }

  /// Lets `body` read the engine in place.
  @inline(__always)
  func read<Result>(_ body: (Engine) -> Result) -> Result { Self.lend(&engine, to: body) }

  /// An engine that is passed as `inout` isn't copied.
  private static func lend<Result>(
    _ engine: inout Engine,
    to body: (Engine) -> Result
  ) -> Result {
    body(engine)
  }
}
