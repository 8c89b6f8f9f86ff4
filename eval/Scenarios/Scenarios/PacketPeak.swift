internal import GrapevineCommandLine

/// Tracks the highest per-second packet count of any node, and compares it with the idle rate.
struct PacketPeak {
  /// For each measured cluster, the packets that an idle node sends per second.
  var idleRates: [Double] = []
  private var peak: Int?

  mutating func record(_ packets: Int?) {
    guard let packets else { return }
    peak = max(peak ?? 0, packets)
  }

  private var meanIdle: Double { idleRates.reduce(0, +) / Double(max(1, idleRates.count)) }
  private var factor: Double? { peak.flatMap { meanIdle > 0 ? Double($0) / meanIdle : nil } }

  var figures: JSON {
    ["peak_packets_per_s": peak, "idle_packets_per_s": meanIdle, "peak_over_idle": factor]
  }

  var line: String {
    let idleText = "packets of one node per second: \(meanIdle.fixed(1)) when idle"
    return idleText + (peak.map { ", peak \($0)" } ?? "")
      + (factor.map { " (\($0.fixed(1)) ×)" } ?? "")
  }
}
