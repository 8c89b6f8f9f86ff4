internal import GrapevineCommandLine

/// Formats JSON results and percentiles as text tables.
extension TextTable {
  /// Returns a table with one row per named object, and `title` above the column of names.
  package static func lines(_ title: String, _ columns: [Column], _ rows: Column.Rows) -> [String] {
    lines(Column.cells(title, columns, rows))
  }

  /// Returns a table of percentiles in milliseconds, with one row per quantity.
  package static func times(_ rows: [(String, Percentiles?)]) -> [String] {
    let columns = ["p50", "p95", "p99", "max"].map { Column($0, $0, as: NumberText.milliseconds) }
    return lines("ms", columns, rows.map { ($0, $1.json) })
  }
}
