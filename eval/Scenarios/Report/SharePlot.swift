internal import GrapevineCommandLine

/// Draws a text plot of the percentage of nodes reached over time.
package enum SharePlot {
  private static let width = 72
  private static let height = 10
  private static let bars: [Character] = [" ", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"]

  /// Plots the cumulative distribution of `times` as a percentage of `total`.
  ///
  /// `times` has the milliseconds until each node was reached, over all runs. Nodes that were never
  /// reached count only in `total`, so they keep the plot below 100 %.
  package static func lines(_ times: [Double], of total: Int) -> [String] {
    guard let last = times.max(), total > 0 else { return ["(no node was reached)"] }
    let end = Swift.max(last, 0.001)
    let eighths = (0..<width).map { column in
      let until = end * Double(column + 1) / Double(width)
      let reached = column == width - 1 ? times.count : times.count { $0 <= until }
      return reached * height * 8 / total
    }
    let rows = (0..<height).map { row in
      let floor = (height - 1 - row) * 8
      let label = row == 0 ? "100%" : row == height / 2 ? " 50%" : "    "
      return "\(label) │" + String(eighths.map { bars[Swift.min(8, Swift.max(0, $0 - floor))] })
    }
    return rows + ["  0% └" + String(repeating: "─", count: width), axis(end)]
  }

  private static func axis(_ end: Double) -> String {
    let middle = NumberText.milliseconds(end / 2)
    let right = "\(NumberText.milliseconds(end)) ms"
    let left = "      0".padded(to: 6 + width / 2 - middle.count / 2) + middle
    return left.padded(to: 6 + width - right.count) + right
  }
}
