/// Waits until a newcomer has the keys that it has heard of during its first contact.
///
/// Its seed may be another newcomer, or only packets may get through.
struct StateWait: Sendable {
  private var lacking: [(key: MemberKey, version: Version)] = []
  /// The number of versions that were lacking when it last fell, and that time.
  private var progress: (count: Version, at: Instant) = (.max, .zero)
  private var arrivalCount: Int = 0

  init(_ node: borrowing LocalNode) {
    for slot in 0..<node.members.count where slot != node.slot {
      let record = node.members[slot]
      let version = max(record.state.horizon, record.announcedVersion)
      if version > record.state.visible.version { lacking.append((record.key, version)) }
    }
  }

  /// Returns whether state may have arrived since the last ``advance(_:)``.
  func isOutdated(_ node: borrowing LocalNode) -> Bool { arrivalCount != Self.arrivals(node) }

  /// Returns when to give up unless more arrives, or nil if the wait is over.
  mutating func advance(_ node: borrowing LocalNode) -> Instant? {
    arrivalCount = Self.arrivals(node)
    var count: Version = 0
    for (key, version) in exchange(&lacking, with: []) {
      guard let slot = node.members.slot(of: key), case let record = node.members[slot],
        record.isLive, !record.hasReportedRefusal, record.state.visible.version < version
      else { continue }
      lacking.append((key, version))
      count &+= version - min(version, record.state.version)
    }
    if count != progress.count { progress = (count, node.clock) }
    let deadline = progress.at + node.configuration.streamTimeout
    return lacking.isEmpty || node.clock >= deadline ? nil : deadline
  }

  private static func arrivals(_ node: borrowing LocalNode) -> Int {
    node.outbox.metrics.entriesIn &+ node.outbox.metrics.deltasIn
  }
}
