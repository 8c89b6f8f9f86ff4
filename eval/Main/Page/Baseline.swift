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
    "version": "0.7.0",
    "update_ms": ["p50": 6.106, "max": 11.444] as JSON,
    "busy_update_ms": ["p50": 5.027, "max": 6.017] as JSON,
    "kill_ms": ["p50": 16.332, "max": 23.716] as JSON,
    "silence_ms": ["p50": 2_459.108, "max": 2_600.141] as JSON,
    "join_ms": 922.282,
    "sync_ms": ["p50": 17.148, "max": 18.786] as JSON,
    "idle": ["bytes_per_s": 125.8597, "cpu_ms_per_s": 0.981453] as JSON,
    "busy": ["bytes_per_s": 10_045.836878, "cpu_ms_per_s": 12.323033] as JSON,
    "memory_bytes": 1_784_304,
  ]

  fileprivate static let memberlist: JSON = [
    "version": "0.2.2",
    "update_ms": ["p50": 506.578, "max": 709.299] as JSON,
    "busy_update_ms": ["p50": 715.955, "max": 1_554.546] as JSON,
    "kill_ms": ["p50": 8_717.72, "max": 10_480.352] as JSON,
    "silence_ms": ["p50": 10_096.295, "max": 10_777.302] as JSON,
    "join_ms": 798.603,
    "sync_ms": ["p50": 173.119, "max": 188.008] as JSON,
    "idle": ["bytes_per_s": 159.402077, "cpu_ms_per_s": 2.702777] as JSON,
    "busy": ["bytes_per_s": 9_997.061704, "cpu_ms_per_s": 17.048983] as JSON,
    "memory_bytes": 6_168_160,
  ]

  fileprivate static let erlang: JSON = [
    "version": "OTP 25",
    "update_ms": ["p50": 5.643, "max": 8.491] as JSON,
    "busy_update_ms": ["p50": 4.114, "max": 4.969] as JSON,
    "kill_ms": ["p50": 16.39, "max": 21.443] as JSON,
    "silence_ms": ["p50": 63_616.148, "max": 65_287.641] as JSON,
    "join_ms": 5_899.863,
    "sync_ms": ["p50": 127.367, "max": 185.299] as JSON,
    "idle": ["bytes_per_s": 453.467462, "cpu_ms_per_s": 0.565017] as JSON,
    "busy": ["bytes_per_s": 9_282.171475, "cpu_ms_per_s": 6.785842] as JSON,
    "memory_bytes": 28_090_224,
  ]

  private static let redis: JSON = [
    "version": "7.0.15",
    "update_ms": ["p50": 1.835, "max": 2.472] as JSON,
    "busy_update_ms": ["p50": 1.971, "max": 2.595] as JSON,
    "idle": ["bytes_per_s": 0, "cpu_ms_per_s": 0.037351] as JSON,
    "busy": ["bytes_per_s": 8_956.065216, "cpu_ms_per_s": 2.736187] as JSON,
    "memory_bytes": 294_080,
  ]

  private static let sockets: JSON = [
    "version": "-",
    "update_ms": ["p50": 1.61, "max": 2.137] as JSON,
    "busy_update_ms": ["p50": 1.457, "max": 1.939] as JSON,
    "kill_ms": ["p50": 1.596, "max": 1.765] as JSON,
    "idle": ["bytes_per_s": 0, "cpu_ms_per_s": 0] as JSON,
    "busy": ["bytes_per_s": 2_267.870692, "cpu_ms_per_s": 1.900344] as JSON,
    "memory_bytes": 134_880,
  ]
}
