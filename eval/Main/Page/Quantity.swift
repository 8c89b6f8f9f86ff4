internal import EvalScenarios

/// A metric by which the HTML report compares systems.
struct Quantity: Sendable {
  /// The axis title, which starts with the unit.
  let title: String
  /// The column with Grapevine's result.
  let column: Column
  let baselines: [Baseline]

  var unit: Substring { title.prefix { $0 != " " } }

  static let update = Self(
    title: "ms until all have it",
    column: .update,
    baselines: Baseline.updates
  )
  static let crash = Self(
    title: "s until all report it",
    column: .crash,
    baselines: Baseline.crashes
  )
  static let traffic = Self(title: "bytes/s per node", column: .bytes, baselines: Baseline.traffic)
  static let memory = Self(title: "KiB per node", column: .memory, baselines: [])
}

extension Column {
  static let memory = Column("memory, KiB", "rss_bytes_per_node", unit: 1_024, as: PageText.number)
}
