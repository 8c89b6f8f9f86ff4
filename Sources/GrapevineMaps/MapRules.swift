package import GrapevineCore

/// A shared map's name and limits, and the names of the keys in which a member publishes it.
package struct MapRules: Sendable, Equatable {
  package let name: String
  /// The start of all keys that belong to the map.
  package let prefix: String
  /// The most entries to which this node's writes may take the map.
  package var entryLimit: Int = .max
  /// The most bytes to which they may take it; other members' records may take four times as many.
  package var sizeLimit: Int = 67_108_864
  /// The number of tombstones above which the older ones are dropped.
  package var tombstoneLimit: Int = 10_000
  /// The running seconds for which a compaction waits for older writes.
  package var settlingSeconds: Int = 60
  package var lifetime: TimeAmount?
  package var pageSize: Int
  let keySizeLimit: Int
  let valueSizeLimit: Int
  let interval: TimeAmount

  package static var nameSizeLimit: Int { 100 }

  package init(name: String, _ configuration: GossipConfiguration) {
    (self.name, prefix) = (name, "grapevine.map:\(name.utf8.count):\(name)")
    keySizeLimit = configuration.keySizeLimit - prefix.utf8.count - 1
    valueSizeLimit = configuration.valueSizeLimit - MapRecord.headerSize
    pageSize = max(1, min(configuration.valueSizeLimit, 262_144))
    interval = TimeAmount(configuration.interval)
  }
}

extension MapRules {
  /// What one of a member's keys holds; the raw value is the byte after the prefix.
  enum Part: UInt8 {
    case page = 0x23
    case record = 0x3D
    case presence = 0x40
  }

  func key(_ part: Part, _ suffix: String = "") -> String {
    prefix + String(Unicode.Scalar(part.rawValue)) + suffix
  }

  func parse(_ key: String) -> (part: Part, suffix: String)? {
    let rest = key.utf8.dropFirst(prefix.utf8.count)
    return rest.first.flatMap(Part.init).map { ($0, String(Substring(rest.dropFirst()))) }
  }
}

/// The reason why a map has refused a write or a snapshot.
package struct MapRefusal: Error, Equatable, CustomStringConvertible {
  package let description: String

  init(_ description: String) { self.description = description }
}
