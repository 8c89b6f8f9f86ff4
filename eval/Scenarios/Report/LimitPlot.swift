internal import Glibc
internal import GrapevineCommandLine

/// Plots delays against their limits as text, on logarithmic axes.
package enum LimitPlot {
  private static let size: (rows: Int, columns: Int) = (17, 71)
  /// The horizontal axis begins at 30 ms, and doubles every 14 columns.
  private static let limitAxis: (start: Double, step: Int) = (30, 14)
  /// The vertical axis begins at 1 ms, and grows tenfold every 4 rows.
  private static let rowsPerDecade: Int = 4

  /// Draws one mark for each point; all times are in milliseconds.
  package static func lines(_ points: [(delay: Double, limit: Double)]) -> [String] {
    var cells = Array(repeating: [Character](repeating: " ", count: size.columns), count: size.rows)
    for column in 0..<size.columns { cells[row(of: limit(at: column))][column] = "─" }
    for (delay, limit) in points {
      let place = log2(limit / limitAxis.start) * Double(limitAxis.step)
      let (row, column) = (row(of: delay), index(place, below: size.columns))
      if cells[row][column] != "x" { cells[row][column] = delay > limit ? "x" : "·" }
    }
    let rows = cells.indices.reversed().map { row in
      let (zeros, rest) = row.quotientAndRemainder(dividingBy: rowsPerDecade)
      let label = rest == 0 ? "1" + String(repeating: "0", count: zeros) : ""
      return label.rightAligned(to: 5) + " │" + String(cells[row])
    }
    let ticks = stride(from: 0, to: size.columns - 1, by: limitAxis.step)
      .map { limit(at: $0).fixed(0).padded(to: limitAxis.step) }
    return ["delay (up) and its limit (right), in ms (─: the limit, ·: in time, x: late):"] + rows
      + ["      └" + String(repeating: "─", count: size.columns), "       " + ticks.joined()]
  }

  private static func limit(at column: Int) -> Double {
    limitAxis.start * exp2(Double(column) / Double(limitAxis.step))
  }

  private static func row(of delay: Double) -> Int {
    index(log10(delay) * Double(rowsPerDecade), below: size.rows)
  }

  private static func index(_ place: Double, below count: Int) -> Int {
    Int(min(max(place.rounded(), 0), Double(count - 1)))
  }
}
