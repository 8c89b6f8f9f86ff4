internal import EvalScenarios

/// Something by which the page compares systems.
struct Quantity: Sendable {
  /// The title of its axis, which begins with the unit.
  let title: String
  /// Our figure, and those of the others.
  let column: Column
  let anchors: [Anchor]

  var unit: Substring { title.prefix { $0 != " " } }

  static let update = Self(title: "ms until all have it", column: .update, anchors: Anchor.updates)
  static let crash = Self(title: "s until all report it", column: .crash, anchors: Anchor.crashes)
  static let traffic = Self(title: "bytes/s per node", column: .bytes, anchors: Anchor.traffic)
  static let memory = Self(title: "KiB per node", column: .memory, anchors: Anchor.memory)
}

extension Column {
  static let memory = Column("memory, KiB", "rss_bytes_per_node", unit: 1_024, as: PageText.number)
}
