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
    "update_ms": ["p50": 1.939, "max": 3.361] as JSON,
    "busy_update_ms": ["p50": 1.067, "max": 1.227] as JSON,
    "kill_ms": ["p50": 9.789, "max": 13.171] as JSON,
    "silence_ms": ["p50": 2_413.505, "max": 2_598.59] as JSON,
    "join_ms": 61.619,
    "sync_ms": ["p50": 5.296, "max": 5.683] as JSON,
    "idle": ["bytes_per_s": 126.690636, "cpu_ms_per_s": 0.242999] as JSON,
    "busy": ["bytes_per_s": 8_751.067607, "cpu_ms_per_s": 2.75728] as JSON,
    "memory_bytes": 1_900_368,
  ]

  fileprivate static let memberlist: JSON = [
    "version": "0.2.2",
    "update_ms": ["p50": 514.11, "max": 656.734] as JSON,
    "busy_update_ms": ["p50": 802.445, "max": 1_520.923] as JSON,
    "kill_ms": ["p50": 9_706.225, "max": 11_268.442] as JSON,
    "silence_ms": ["p50": 9_094.886, "max": 14_325.834] as JSON,
    "join_ms": 763.165,
    "sync_ms": ["p50": 46.796, "max": 48.006] as JSON,
    "idle": ["bytes_per_s": 150.662221, "cpu_ms_per_s": 0.684868] as JSON,
    "busy": ["bytes_per_s": 9_997.50433, "cpu_ms_per_s": 6.585863] as JSON,
    "memory_bytes": 6_146_144,
  ]

  fileprivate static let erlang: JSON = [
    "version": "OTP 25",
    "update_ms": ["p50": 2.055, "max": 2.303] as JSON,
    "busy_update_ms": ["p50": 1.458, "max": 1.849] as JSON,
    "kill_ms": ["p50": 7.924, "max": 8.642] as JSON,
    "silence_ms": ["p50": 64_985.941, "max": 66_656.56] as JSON,
    "join_ms": 3_073.254,
    "sync_ms": ["p50": 46.178, "max": 53.447] as JSON,
    "idle": ["bytes_per_s": 453.580401, "cpu_ms_per_s": 0.182293] as JSON,
    "busy": ["bytes_per_s": 9_282.638198, "cpu_ms_per_s": 2.206394] as JSON,
    "memory_bytes": 28_164_944,
  ]

  private static let redis: JSON = [
    "version": "7.0.15",
    "update_ms": ["p50": 1.043, "max": 1.489] as JSON,
    "busy_update_ms": ["p50": 1.04, "max": 1.387] as JSON,
    "idle": ["bytes_per_s": 0, "cpu_ms_per_s": 0.013626] as JSON,
    "busy": ["bytes_per_s": 8_956.300086, "cpu_ms_per_s": 1.359181] as JSON,
    "memory_bytes": 293_152,
  ]

  private static let sockets: JSON = [
    "version": "-",
    "update_ms": ["p50": 0.967, "max": 1.145] as JSON,
    "busy_update_ms": ["p50": 0.823, "max": 1.029] as JSON,
    "kill_ms": ["p50": 0.916, "max": 1.116] as JSON,
    "idle": ["bytes_per_s": 0, "cpu_ms_per_s": 0] as JSON,
    "busy": ["bytes_per_s": 2_267.911035, "cpu_ms_per_s": 1.019509] as JSON,
    "memory_bytes": 134_688,
  ]
}
