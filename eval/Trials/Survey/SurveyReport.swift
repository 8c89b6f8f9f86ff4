/// What one cluster of a survey has measured; traffic is for each node and second.
package struct SurveyReport: Sendable, Hashable {
  package let cluster: OrdinaryCluster
  /// The time in which 19 of 20 writes reached all healthy members.
  ///
  /// Rare and steady writes are measured apart, and the slower kind counts.
  package var delay: Duration
  /// The same for the members in the writer's region.
  package var nearDelay: Duration
  /// The steady and rare writes of the whole cluster in a second.
  package var writeRate: Int
  /// The packets, without those of messages.
  package var packets: Int
  /// The bytes of streams and of all packets, with their IP and UDP headers.
  package var bytes: Int
  /// The bytes that went to other regions.
  package var crossingBytes: Double
  /// The part of these bytes that is in pushes, deltas and streams.
  package var crossingChangeBytes: Double
  /// How often a healthy node has detached itself.
  package var detachmentCount: Int
  /// Whether all members agreed in the end, including the one that was in trouble.
  package var hasConverged: Bool
  /// On a bad day, the time until all members had the writes after the large values; nil if never.
  package var largeDelay: Duration?

  /// The worse of the two delays, as a multiple of its limit.
  package var lateness: Double {
    max(delay / cluster.delayLimit, nearDelay / cluster.nearDelayLimit)
  }
  package var isLate: Bool { lateness > 1 }

  package var packetBudget: Int { scaled(300) + valueBudget / 600 + farCopyCount }
  package var byteBudget: Int {
    scaled(70_000) + valueBudget + 1_000 * cluster.broadcastRate + 100 * farCopyCount
  }
  package var isOverBudget: Bool { packets > packetBudget || bytes > byteBudget }

  /// A writer sends two packets to each other zone, which weighs in a small cluster.
  private var farCopyCount: Int { 2 * max(0, cluster.zoneCount - 1) * writeRate / cluster.size }

  /// Three copies of what each value has beyond 8 bytes, which may travel in half-full packets.
  private var valueBudget: Int { 3 * writeRate * (cluster.valueSize - 8) }

  /// The budget is for up to 640 writes a second, and grows in proportion above that.
  ///
  /// The repairs of a bad day may double it.
  private func scaled(_ budget: Int) -> Int {
    (cluster.badDay == nil ? 1 : 2) * budget * max(writeRate, 640) / 640
  }
}
