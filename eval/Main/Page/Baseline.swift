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
    "version": "0.6.0",
    "update_ms": ["p50": 4.782, "max": 8.331] as JSON,
    "busy_update_ms": ["p50": 3.372, "max": 4.148] as JSON,
    "kill_ms": ["p50": 13.489, "max": 24.419] as JSON,
    "silence_ms": ["p50": 2_312.686, "max": 2_475.631] as JSON,
    "join_ms": 166.935,
    "sync_ms": ["p50": 14.047, "max": 14.246] as JSON,
    "idle": ["bytes_per_s": 125.57808, "cpu_ms_per_s": 0.556846] as JSON,
    "busy": ["bytes_per_s": 8_798.734289, "cpu_ms_per_s": 8.490224] as JSON,
    "memory_bytes": 1_716_960,
  ]

  fileprivate static let memberlist: JSON = [
    "version": "0.2.2",
    "update_ms": ["p50": 544.027, "max": 745.139] as JSON,
    "busy_update_ms": ["p50": 641.169, "max": 1_419.464] as JSON,
    "kill_ms": ["p50": 10_034.25, "max": 11_355.456] as JSON,
    "silence_ms": ["p50": 9_860.581, "max": 10_011.358] as JSON,
    "join_ms": 904.013,
    "sync_ms": ["p50": 131.442, "max": 163.363] as JSON,
    "idle": ["bytes_per_s": 159.506147, "cpu_ms_per_s": 2.026517] as JSON,
    "busy": ["bytes_per_s": 9_944.909876, "cpu_ms_per_s": 17.292159] as JSON,
    "memory_bytes": 6_140_224,
  ]

  fileprivate static let erlang: JSON = [
    "version": "OTP 25",
    "update_ms": ["p50": 4.842, "max": 6.004] as JSON,
    "busy_update_ms": ["p50": 3.854, "max": 5.26] as JSON,
    "kill_ms": ["p50": 15.849, "max": 16.6] as JSON,
    "silence_ms": ["p50": 63_403.982, "max": 65_074.731] as JSON,
    "join_ms": 7_239.791,
    "sync_ms": ["p50": 125.622, "max": 136.372] as JSON,
    "idle": ["bytes_per_s": 453.300366, "cpu_ms_per_s": 0.493364] as JSON,
    "busy": ["bytes_per_s": 9_282.142692, "cpu_ms_per_s": 6.821865] as JSON,
    "memory_bytes": 28_138_720,
  ]

  private static let redis: JSON = [
    "version": "7.0.15",
    "update_ms": ["p50": 1.926, "max": 3.09] as JSON,
    "busy_update_ms": ["p50": 2.103, "max": 2.336] as JSON,
    "idle": ["bytes_per_s": 0, "cpu_ms_per_s": 0.034668] as JSON,
    "busy": ["bytes_per_s": 8_956.227328, "cpu_ms_per_s": 3.075902] as JSON,
    "memory_bytes": 294_976,
  ]

  private static let sockets: JSON = [
    "version": "-",
    "update_ms": ["p50": 1.545, "max": 2.222] as JSON,
    "busy_update_ms": ["p50": 1.437, "max": 1.836] as JSON,
    "kill_ms": ["p50": 1.685, "max": 2.774] as JSON,
    "idle": ["bytes_per_s": 0, "cpu_ms_per_s": 0] as JSON,
    "busy": ["bytes_per_s": 2_267.85867, "cpu_ms_per_s": 2.124254] as JSON,
    "memory_bytes": 134_416,
  ]
}
