internal import GrapevineCommandLine

/// Draws bars over a time axis, as text.
enum BarPlot {
  static let width: Int = 72
  /// The height of the tallest bar, in eighths of a line.
  static let fullHeight: Int = 80
  private static let bars: [Character] = [" ", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"]

  /// Draws ``width`` bars, whose `heights` range from 0 to ``fullHeight``.
  ///
  /// The labels of the `scale` have up to four characters. The time axis runs from 0 to `end`
  /// milliseconds, and has a tick at the column `mark`.
  static func lines(
    _ heights: [Int],
    scale: (top: String, middle: String, bottom: String),
    end: Double,
    mark: Int? = nil
  ) -> [String] {
    let rowCount = fullHeight / 8
    let rows = (0..<rowCount).map { row in
      let floor = (rowCount - 1 - row) * 8
      let label = row == 0 ? scale.top : row == rowCount / 2 ? scale.middle : ""
      let cells = heights.map { bars[min(8, max(0, $0 - floor))] }
      return "\(label.rightAligned(to: 4)) │" + String(cells)
    }
    let line = String((0..<width).map { $0 == mark ? "┴" : "─" })
    return rows + ["\(scale.bottom.rightAligned(to: 4)) └" + line, axis(end)]
  }

  private static func axis(_ end: Double) -> String {
    let middle = NumberText.milliseconds(end / 2)
    let right = "\(NumberText.milliseconds(end)) ms"
    let left = "      0".padded(to: 6 + width / 2 - middle.count / 2) + middle
    return left.padded(to: 6 + width - right.count) + right
  }
}
