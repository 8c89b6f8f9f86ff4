internal import GrapevineCommandLine

/// The most packets that one node sent in a second, beside what one sends when idle.
struct PacketPeak {
  /// What a node of each cluster sends in a second when idle.
  var idle: [Double] = []
  private var peak: Int?

  mutating func note(_ packets: Int?) {
    guard let packets else { return }
    peak = max(peak ?? 0, packets)
  }

  private var meanIdle: Double { idle.reduce(0, +) / Double(max(1, idle.count)) }
  private var factor: Double? { peak.flatMap { meanIdle > 0 ? Double($0) / meanIdle : nil } }

  var figures: JSON {
    ["peak_packets_per_s": peak, "idle_packets_per_s": meanIdle, "peak_over_idle": factor]
  }

  var line: String {
    let usual = "packets of one node per second: \(meanIdle.fixed(1)) when idle"
    return usual + (peak.map { ", peak \($0)" } ?? "")
      + (factor.map { " (\($0.fixed(1)) ×)" } ?? "")
  }
}
