package import GrapevineCore

/// The state of a simulated node's process: running, paused or dead.
package enum NodeState: Sendable, Hashable {
  case running
  /// The process is stopped, and incoming data waits in the kernel's buffers.
  case paused
  /// The process has exited, so its host closes existing connections and refuses new ones.
  case dead
  /// The host has crashed too, so nothing answers.
  case hostDead

  /// Whether the process exists, either running or paused.
  package var isAlive: Bool { self == .running || self == .paused }
}

/// How a process ends.
package enum CrashKind: Sendable, Hashable {
  /// The process dies, but the host stays up and refuses connections.
  case process
  /// The host dies and stops responding.
  case host
}

/// An event that an engine emitted, with its time and node.
package struct ObservedEvent: Sendable, Hashable {
  package let time: Instant
  package let node: Int
  package let event: EngineEvent
}

/// One node's current process and network state, reused across restarts.
package final class SimulatedNode {
  @exclusivity(unchecked) package internal(set) var engine: Engine
  @exclusivity(unchecked) package internal(set) var endpoint: Endpoint
  @exclusivity(unchecked) package internal(set) var configuration: GossipConfiguration
  @exclusivity(unchecked) var clock: NodeClock
  @exclusivity(unchecked) package internal(set) var state = NodeState.running
  @exclusivity(unchecked) package internal(set) var hasLeft = false
  /// Whether incoming connections go through a proxy.
  @exclusivity(unchecked) var isProxied = false
  /// Whether the engine gave up its name to another process.
  @exclusivity(unchecked) package internal(set) var isSuperseded = false
  /// The deadline that the engine reported after its last input.
  @exclusivity(unchecked) package internal(set) var reportedDeadline = Instant.never
  /// The time of the node's current wake-up; any other wake-ups in the heap are stale.
  @exclusivity(unchecked) var wakeTime = UInt64.max
  @exclusivity(unchecked) var streams: [StreamID: StreamHandle] = [:]
  @exclusivity(unchecked) package internal(set) var traffic = Traffic()
  @exclusivity(unchecked) var packetRate = PacketRate()
  /// The addresses that the node has sent packets to; nil unless they are being recorded.
  @exclusivity(unchecked) var destinations: Set<Endpoint>?
  /// The traffic counters at the time the current process started.
  @exclusivity(unchecked) package internal(set) var trafficAtStart = Traffic()
  /// The datagrams that arrived while the process was paused.
  @exclusivity(unchecked) var inbox: [Int] = []
  @exclusivity(unchecked) var inboxSize = 0
  @exclusivity(unchecked) var bandwidth: UInt64?
  @exclusivity(unchecked) var uplink = LinkQueue()
  @exclusivity(unchecked) var downlink = LinkQueue()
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

  /// Calls `body` with the engine, without copying it.
  @inline(__always)
  package func read<Result>(_ body: (Engine) -> Result) -> Result {
    Self.withEngine(&engine, to: body)
  }

  /// Passes the engine as `inout` to avoid a copy.
  private static func withEngine<Result>(
    _ engine: inout Engine,
    to body: (Engine) -> Result
  ) -> Result {
    body(engine)
  }
}
