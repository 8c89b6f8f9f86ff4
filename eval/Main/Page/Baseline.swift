/// The other gossip systems that the HTML report compares Grapevine with.
enum System: String, CaseIterable, Sendable {
  case kite, memberlist, scuttlebutt, chitchat, ckit
  case swimSwift = "SWIM Swift"
}

/// A result of another system on the same workload, used as a reference point.
///
/// Each system ran unmodified at its latest public version, with all nodes in one process over
/// loopback sockets. Settings were the defaults, except as stated in `settings`.
struct Baseline: Sendable {
  let system: System
  /// The gossip interval, and any other settings that were changed.
  let settings: String
  var nodes = 64
  var loss = 0.0
  let value: Double
  /// The range of values across runs.
  var range: ClosedRange<Double>?

  /// The provenance that the report states for all baselines.
  static let source = "measured separately on the same workload in November 2026"

  var lowest: Double { range?.lowerBound ?? value }
  var name: String { "\(system.rawValue) (\(settings))" }
}

extension Baseline {
  /// Milliseconds until all nodes have an update, by cluster size and packet loss.
  ///
  /// Each range runs from p50 to p99.
  static let updates = [
    update(.kite, "100 ms", nodes: [16: 268...402, 64: 1_071...1_714, 151: 3_137...4_014]),
    update(.kite, "100 ms", loss: [0.1: 1_413...1_986, 0.25: 2_199...3_227]),
    update(.memberlist, "100 ms", nodes: [16: 246...300, 64: 312...411, 151: 340...474]),
    update(.memberlist, "100 ms", loss: [0.1: 346...452, 0.25: 362...39_745]),
    update(
      .scuttlebutt,
      noDetectorSettings,
      nodes: [16: 337...483, 64: 1_443...1_872, 151: 3_932...5_766]
    ),
    update(.scuttlebutt, noDetectorSettings, loss: [0.1: 1_842...2_638, 0.25: 2_976...3_646]),
    update(.chitchat, "100 ms", loss: [0: 139...208, 0.1: 180...265, 0.25: 297...463]),
    update(.ckit, "200 ms", nodes: [64: 668...51_562]),
  ].flatMap(\.self)

  /// Seconds from a crash until all other nodes report it, as the range across runs.
  static let crashes = [
    crash(.kite, "100 ms", 79...82), crash(.memberlist, probeSettings, 9.2...12.4),
    crash(.scuttlebutt, "500 ms, a third of them", 48...71),
    crash(.chitchat, "1 s", 8...11), crash(.chitchat, "100 ms", 0.99...1.25),
    crash(.ckit, "200 ms", 45...56), crash(.swimSwift, "1 s", 14...25),
  ]

  /// The idle traffic and memory of one node, by cluster size.
  ///
  /// Traffic is in bytes per second, including 28 bytes of headers per packet. Memory is the
  /// resident size in KiB.
  private static let idle: [(System, String, bytes: [Int: Double], memory: [Int: Double])] = [
    (.kite, "100 ms", [64: 29_583, 151: 29_589], [64: 365, 151: 298]),
    (.memberlist, probeSettings, [64: 195, 151: 201, 256: 167], [64: 355, 151: 294]),
    (.scuttlebutt, "500 ms, no detector", [64: 2_132], [64: 676]),
    (.chitchat, "1 s", [64: 18_800, 151: 44_200], [64: 662, 151: 1_459]),
    (.ckit, "200 ms", [64: 972], [64: 3_131]),
    (.swimSwift, "1 s", [64: 502, 151: 503], [64: 180, 151: 212]),
  ]

  static let traffic = idle.flatMap { system, settings, bytes, _ in
    bytes.map { Baseline(system: system, settings: settings, nodes: $0, value: $1) }
  }
  static let memory = idle.flatMap { system, settings, _, memory in
    memory.map { Baseline(system: system, settings: settings, nodes: $0, value: $1) }
  }

  private static let noDetectorSettings = "100 ms, no detector"
  private static let probeSettings = "200 ms, probe 1 s"
  private typealias Times = ClosedRange<Double>

  private static func update(_ system: System, _ text: String, nodes: [Int: Times]) -> [Baseline] {
    nodes.map {
      Baseline(system: system, settings: text, nodes: $0, value: $1.lowerBound, range: $1)
    }
  }

  private static func update(_ system: System, _ text: String, loss: [Double: Times]) -> [Baseline]
  {
    loss.map { Baseline(system: system, settings: text, loss: $0, value: $1.lowerBound, range: $1) }
  }

  private static func crash(_ system: System, _ settings: String, _ times: Times) -> Baseline {
    let middle = (times.lowerBound + times.upperBound) / 2
    return Baseline(system: system, settings: settings, value: middle, range: times)
  }
}
