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
    "update_ms": ["p50": 4.164, "max": 7.079] as JSON,
    "busy_update_ms": ["p50": 3.192, "max": 3.345] as JSON,
    "kill_ms": ["p50": 13.241, "max": 18.352] as JSON,
    "silence_ms": ["p50": 2_623.898, "max": 2_638.401] as JSON,
    "join_ms": 120.116,
    "sync_ms": ["p50": 13.067, "max": 16.71] as JSON,
    "idle": ["bytes_per_s": 126.32586, "cpu_ms_per_s": 0.505844] as JSON,
    "busy": ["bytes_per_s": 8_780.674832, "cpu_ms_per_s": 7.598757] as JSON,
    "memory_bytes": 1_722_624,
  ]

  fileprivate static let memberlist: JSON = [
    "version": "0.2.2",
    "update_ms": ["p50": 492.392, "max": 712.121] as JSON,
    "busy_update_ms": ["p50": 697.954, "max": 1_316.752] as JSON,
    "kill_ms": ["p50": 8_851.814, "max": 9_770.798] as JSON,
    "silence_ms": ["p50": 10_156.077, "max": 10_509.041] as JSON,
    "join_ms": 839.762,
    "sync_ms": ["p50": 114.239, "max": 125.314] as JSON,
    "idle": ["bytes_per_s": 153.788768, "cpu_ms_per_s": 1.842459] as JSON,
    "busy": ["bytes_per_s": 10_026.439327, "cpu_ms_per_s": 15.287351] as JSON,
    "memory_bytes": 6_042_688,
  ]

  fileprivate static let erlang: JSON = [
    "version": "OTP 25",
    "update_ms": ["p50": 4.781, "max": 8.305] as JSON,
    "busy_update_ms": ["p50": 3.588, "max": 4.461] as JSON,
    "kill_ms": ["p50": 13.123, "max": 15.959] as JSON,
    "silence_ms": ["p50": 64_240.942, "max": 65_911.943] as JSON,
    "join_ms": 7_033.078,
    "sync_ms": ["p50": 117.526, "max": 136.49] as JSON,
    "idle": ["bytes_per_s": 453.028627, "cpu_ms_per_s": 0.483616] as JSON,
    "busy": ["bytes_per_s": 9_282.246455, "cpu_ms_per_s": 6.213237] as JSON,
    "memory_bytes": 28_119_840,
  ]

  private static let redis: JSON = [
    "version": "7.0.15",
    "update_ms": ["p50": 1.745, "max": 2.131] as JSON,
    "busy_update_ms": ["p50": 1.801, "max": 2.191] as JSON,
    "idle": ["bytes_per_s": 0, "cpu_ms_per_s": 0.032151] as JSON,
    "busy": ["bytes_per_s": 8_956.190176, "cpu_ms_per_s": 2.579202] as JSON,
    "memory_bytes": 292_896,
  ]

  private static let sockets: JSON = [
    "version": "-",
    "update_ms": ["p50": 1.407, "max": 2.785] as JSON,
    "busy_update_ms": ["p50": 1.291, "max": 1.51] as JSON,
    "kill_ms": ["p50": 1.379, "max": 1.391] as JSON,
    "idle": ["bytes_per_s": 0, "cpu_ms_per_s": 0] as JSON,
    "busy": ["bytes_per_s": 2_267.932723, "cpu_ms_per_s": 1.722929] as JSON,
    "memory_bytes": 132_672,
  ]
}
