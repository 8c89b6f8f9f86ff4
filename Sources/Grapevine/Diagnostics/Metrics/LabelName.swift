/// The label names of the built-in metrics, which user-supplied labels must not clash with.
package enum LabelName: String, CaseIterable {
  case node
  case generation
  case address
  case state
  case direction
  case kind
  case reason
  case on
  case by
  case peer
  // Reserving `ring` would rename the series of users who already have a label of that name.
  case lockRing = "lock_ring"
}

extension MetricFamily.Label {
  /// Returns labels to add to all samples, with names that never clash with a metric's own.
  ///
  /// Characters other than letters, digits and underscores become underscores, and a name that
  /// begins with a digit gets a leading underscore. A name that a built-in metric uses, or that
  /// Prometheus reserves, gets the prefix `exported_`. The prefix is added even while the built-in
  /// metric has no samples; otherwise series would be renamed as members come and go. If a name
  /// occurs twice, the last value wins.
  package static func constant(_ labels: KeyValuePairs<String, String>) -> [MetricFamily.Label] {
    var constant: [MetricFamily.Label] = []
    for (name, value) in labels {
      var name = sanitized(name)
      if LabelName(rawValue: name) != nil || name.hasPrefix("__") { name = "exported_" + name }
      constant.removeAll { $0.name == name }
      constant.append(MetricFamily.Label(name, value))
    }
    return constant
  }

  /// Joins a user's labels and a sample's own; `name` isn't reserved, so it can be in both.
  package static func joined(_ constant: [Self], _ own: [Self]) -> [Self] {
    constant.map { label in
      own.contains { $0.name == label.name } ? Self("exported_" + label.name, label.value) : label
    } + own
  }

  private static func sanitized(_ name: String) -> String {
    var bytes = name.utf8.map { byte in
      switch byte {
      case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
        UInt8(ascii: "0")...UInt8(ascii: "9"):
        byte
      default: UInt8(ascii: "_")
      }
    }
    if bytes.first.map({ $0 <= UInt8(ascii: "9") }) ?? true {
      bytes.insert(UInt8(ascii: "_"), at: 0)
    }
    return String(decoding: bytes, as: UTF8.self)
  }
}
