internal import EvalScenarios
internal import GrapevineCommandLine

/// The other gossip systems that the HTML report compares Grapevine with.
enum System: String, CaseIterable, Sendable {
  case kite, memberlist, scuttlebutt, chitchat, ckit
  case swimSwift = "SWIM Swift"

  /// The version that was measured, or else the month in which it was the latest.
  var version: String {
    switch self {
    case .memberlist: PeerTable.version(in: Baseline.memberlist)
    case .chitchat: "0.10.1"
    case .kite, .scuttlebutt, .ckit, .swimSwift: "November 2026"
    }
  }
}

/// A result of another system on the same workload, used as a reference point.
///
/// This file is the one source of such figures: the report plots them, and a test compares the
/// README and the manual with them. Those of memberlist come from `eval peers`. The other systems
/// ran unmodified, with all nodes in one process over loopback sockets. Settings were the defaults,
/// except as stated in `settings`.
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
  static let source = "measured separately on the same workload"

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
    update(
      .memberlist,
      probeSettings,
      nodes: [64: memberlistFigure("update_ms.p50")...memberlistFigure("update_ms.max")]
    ),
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
    crash(.kite, "100 ms", 79...82),
    Baseline(
      system: .memberlist,
      settings: probeSettings,
      value: memberlistFigure("silence_ms.p50") / 1_000
    ),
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
    (.memberlist, probeSettings, [64: memberlistFigure("idle.bytes_per_s")], [:]),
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

// The medians of three runs of `eval peers --json`, which the README and the manual show.
extension Baseline {
  static let peers: Column.Rows = [
    ("Grapevine", grapevine), ("memberlist", memberlist), ("Erlang", erlang), ("Redis", redis),
    ("bare sockets", sockets),
  ]

  private static let grapevine: JSON = [
    "version": "0.5.0-dev",
    "update_ms": ["p50": 4.431, "max": 6.314] as JSON,
    "busy_update_ms": ["p50": 3.864, "max": 4.715] as JSON,
    "kill_ms": ["p50": 15.984, "max": 18.403] as JSON,
    "silence_ms": ["p50": 2_320.556, "max": 2_335.375] as JSON,
    "join_ms": 121.259,
    "sync_ms": ["p50": 12.996, "max": 15.059] as JSON,
    "idle": ["bytes_per_s": 126.04, "cpu_ms_per_s": 0.527] as JSON,
    "busy": ["bytes_per_s": 8_820.501, "cpu_ms_per_s": 8.916] as JSON,
    "memory_bytes": 1_669_248,
  ]

  fileprivate static let memberlist: JSON = [
    "version": "0.2.2",
    "update_ms": ["p50": 498.613, "max": 812.31] as JSON,
    "busy_update_ms": ["p50": 765.666, "max": 1_661.649] as JSON,
    "kill_ms": ["p50": 9_610.167, "max": 10_033.372] as JSON,
    "silence_ms": ["p50": 8_941.06, "max": 11_017.057] as JSON,
    "join_ms": 747.682,
    "sync_ms": ["p50": 83.664, "max": 87.804] as JSON,
    "idle": ["bytes_per_s": 162.786, "cpu_ms_per_s": 1.995] as JSON,
    "busy": ["bytes_per_s": 10_013.529, "cpu_ms_per_s": 13.268] as JSON,
    "memory_bytes": 6_084_192,
  ]

  private static let erlang: JSON = [
    "version": "OTP 25",
    "update_ms": ["p50": 4.705, "max": 7.353] as JSON,
    "busy_update_ms": ["p50": 3.777, "max": 4.117] as JSON,
    "kill_ms": ["p50": 14.799, "max": 16.542] as JSON,
    "silence_ms": ["p50": 64_943.745, "max": 66_614.509] as JSON,
    "join_ms": 5_049.105,
    "sync_ms": ["p50": 89.548, "max": 104.331] as JSON,
    "idle": ["bytes_per_s": 453.576, "cpu_ms_per_s": 0.437] as JSON,
    "busy": ["bytes_per_s": 9_282.335, "cpu_ms_per_s": 6.453] as JSON,
    "memory_bytes": 28_130_512,
  ]

  private static let redis: JSON = [
    "version": "7.0.15",
    "update_ms": ["p50": 1.779, "max": 2.465] as JSON,
    "busy_update_ms": ["p50": 2.234, "max": 2.5] as JSON,
    "idle": ["bytes_per_s": 0, "cpu_ms_per_s": 0.036] as JSON,
    "busy": ["bytes_per_s": 8_956.234, "cpu_ms_per_s": 3.19] as JSON,
    "memory_bytes": 291_856,
  ]

  private static let sockets: JSON = [
    "version": "-",
    "update_ms": ["p50": 1.403, "max": 2.144] as JSON,
    "busy_update_ms": ["p50": 1.351, "max": 1.646] as JSON,
    "kill_ms": ["p50": 1.809, "max": 1.875] as JSON,
    "idle": ["bytes_per_s": 0, "cpu_ms_per_s": 0] as JSON,
    "busy": ["bytes_per_s": 2_267.885, "cpu_ms_per_s": 1.868] as JSON,
    "memory_bytes": 135_040,
  ]

  private static func memberlistFigure(_ path: String) -> Double {
    guard let value = memberlist[path] else { preconditionFailure("memberlist has no \(path)") }
    return value
  }
}
