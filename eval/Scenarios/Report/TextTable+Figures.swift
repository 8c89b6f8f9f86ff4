internal import GrapevineCommandLine

extension TextTable {
  /// The lines of a table with a row for each named object; `title` stands above the names.
  package static func lines(_ title: String, _ columns: [Column], _ rows: Column.Rows) -> [String] {
    lines(Column.cells(title, columns, rows))
  }

  /// A table of times, one row per quantity, in milliseconds.
  package static func times(_ rows: [(String, Percentiles?)]) -> [String] {
    let columns = ["p50", "p95", "p99", "max"].map { Column($0, $0, as: NumberText.milliseconds) }
    return lines("ms", columns, rows.map { ($0, $1.json) })
  }
}
