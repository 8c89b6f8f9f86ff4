import GrapevineCore
import GrapevineMaps

/// Knows all writes to a map, and says which states of a key they allow.
struct MapLedger {
  struct Write {
    let key: String
    let record: MapRecord
    let time: Instant
    /// Whether the writer was cut off from most members, and so may have to drop the write.
    var isAway: Bool
  }

  /// The greatest write of each key that every member must have.
  private(set) var required: [String: Write] = [:]
  private var writes: [String: [Write]] = [:]
  private var acknowledgedAway: [Write] = []

  mutating func add(_ write: Write) { writes[write.key, default: []].append(write) }

  mutating func acknowledge(_ write: Write) {
    if write.isAway { acknowledgedAway.append(write) } else { require(write) }
  }

  /// Requires the writes of those who were away, unless a compaction has passed them.
  mutating func endAbsence(horizon: UInt64) {
    for write in exchange(&acknowledgedAway, with: [])
    where write.record.value == nil || write.record.stamp > horizon {
      require(write)
    }
  }

  private mutating func require(_ write: Write) {
    if required[write.key].map({ $0.record < write.record }) ?? true { required[write.key] = write }
  }

  /// Returns how a key's record falls short of `least`, or nil if it doesn't.
  ///
  /// A key may be absent if it was deleted later, or written until `mayEndUntil`.
  func objection(to record: MapRecord?, least: Write, mayEndUntil: Instant) -> String? {
    if let record, record.value != nil {
      guard record < least.record else { return nil }
      return least.record.value == nil ? "has come back" : "has an outdated value"
    }
    let isExplained = writes[least.key]?.contains {
      $0.record >= least.record && ($0.record.value == nil || $0.time <= mayEndUntil)
    }
    return isExplained == true ? nil : "is lost"
  }

  func time(of record: MapRecord, _ key: String) -> Instant? {
    writes[key]?.last { $0.record == record }?.time
  }
}
