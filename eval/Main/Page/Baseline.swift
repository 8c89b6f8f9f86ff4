internal import EvalScenarios
internal import GrapevineCommandLine

/// The other systems that the HTML report compares Grapevine with.
enum System: String, CaseIterable, Sendable {
  case memberlist
  case erlang = "Erlang"

  var figures: JSON { self == .memberlist ? Baseline.memberlist : Baseline.erlang }
  var version: String { PeerTable.version(in: figures) }
}

/// A result of another system in the recorded run of `eval peers`.
struct Baseline: Sendable {
  let system: System
  let value: Double
  /// The range from the median to the slowest run.
  let range: ClosedRange<Double>?

  /// The size of the recorded clusters.
  static let nodes: Int = 64
  /// The provenance that the report states for all baselines.
  static let source: String = "measured separately with eval peers"

  /// Milliseconds until all nodes have an update.
  static let updates: [Baseline] = all("update_ms.p50", upTo: "update_ms.max")
  /// Seconds until all nodes report a dead host.
  static let crashes: [Baseline] = all("silence_ms.p50", upTo: "silence_ms.max", unit: 1_000)
  /// The bytes that an idle node sends in a second, with headers.
  static let traffic: [Baseline] = all("idle.bytes_per_s")

  private static func all(_ path: String, upTo end: String? = nil, unit: Double = 1) -> [Baseline] {
    System.allCases.compactMap { system in
      guard let value: Double = system.figures[path] else { return nil }
      let highest: Double? = end.flatMap { system.figures[$0] }
      let range = highest.map { (value / unit)...($0 / unit) }
      return Baseline(system: system, value: value / unit, range: range)
    }
  }
}

// A run of `eval peers --json`, which the README and the manual show.
extension Baseline {
  static let peers: Column.Rows = [
    ("Grapevine", grapevine), ("memberlist", memberlist), ("Erlang", erlang), ("Redis", redis),
    ("bare sockets", sockets),
  ]

  private static let grapevine: JSON = [
    "version": "0.5.0-dev",
    "update_ms": ["p50": 4.96, "max": 7.86] as JSON,
    "busy_update_ms": ["p50": 3.909, "max": 4.671] as JSON,
    "kill_ms": ["p50": 16.655, "max": 20.815] as JSON,
    "silence_ms": ["p50": 2_551.309, "max": 2_864.845] as JSON,
    "join_ms": 182.194,
    "sync_ms": ["p50": 13.622, "max": 14.474] as JSON,
    "idle": ["bytes_per_s": 126.975, "cpu_ms_per_s": 0.609] as JSON,
    "busy": ["bytes_per_s": 9_040.944, "cpu_ms_per_s": 9.557] as JSON,
    "memory_bytes": 1_706_432,
  ]

  fileprivate static let memberlist: JSON = [
    "version": "0.2.2",
    "update_ms": ["p50": 540.367, "max": 730.161] as JSON,
    "busy_update_ms": ["p50": 680.095, "max": 1_501.908] as JSON,
    "kill_ms": ["p50": 8_938.015, "max": 9_951.322] as JSON,
    "silence_ms": ["p50": 9_597.836, "max": 11_491.831] as JSON,
    "join_ms": 843.686,
    "sync_ms": ["p50": 112.256, "max": 125.611] as JSON,
    "idle": ["bytes_per_s": 159.639, "cpu_ms_per_s": 2.105] as JSON,
    "busy": ["bytes_per_s": 10_015.058, "cpu_ms_per_s": 17.592] as JSON,
    "memory_bytes": 6_095_168,
  ]

  fileprivate static let erlang: JSON = [
    "version": "OTP 25",
    "update_ms": ["p50": 5.025, "max": 7.578] as JSON,
    "busy_update_ms": ["p50": 3.74, "max": 5.117] as JSON,
    "kill_ms": ["p50": 14.025, "max": 15.656] as JSON,
    "silence_ms": ["p50": 64_699.417, "max": 66_370.386] as JSON,
    "join_ms": 5_226.43,
    "sync_ms": ["p50": 129.069, "max": 153.554] as JSON,
    "idle": ["bytes_per_s": 453.404, "cpu_ms_per_s": 0.491] as JSON,
    "busy": ["bytes_per_s": 9_278.216, "cpu_ms_per_s": 6.405] as JSON,
    "memory_bytes": 28_134_160,
  ]

  private static let redis: JSON = [
    "version": "7.0.15",
    "update_ms": ["p50": 1.95, "max": 2.244] as JSON,
    "busy_update_ms": ["p50": 2.272, "max": 2.71] as JSON,
    "idle": ["bytes_per_s": 0, "cpu_ms_per_s": 0.032] as JSON,
    "busy": ["bytes_per_s": 8_955.904, "cpu_ms_per_s": 3.196] as JSON,
    "memory_bytes": 293_616,
  ]

  private static let sockets: JSON = [
    "version": "-",
    "update_ms": ["p50": 1.503, "max": 1.807] as JSON,
    "busy_update_ms": ["p50": 1.475, "max": 1.565] as JSON,
    "kill_ms": ["p50": 1.597, "max": 1.929] as JSON,
    "idle": ["bytes_per_s": 0, "cpu_ms_per_s": 0] as JSON,
    "busy": ["bytes_per_s": 2_267.851, "cpu_ms_per_s": 2.049] as JSON,
    "memory_bytes": 135_376,
  ]
}
