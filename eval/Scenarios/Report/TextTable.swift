/// Tables for people.
package enum TextTable {
  /// The lines of a table whose first row is the header, without blanks at their ends.
  ///
  /// The first column is aligned left, and the others right unless they are words.
  package static func lines(_ rows: [[String]], areWords: Bool = false) -> [String] {
    let widths = rows[0].indices.map { column in rows.map { $0[column].count }.max() ?? 0 }
    return rows.map { row in
      let cells = row.enumerated().map { column, cell in
        column == 0 || areWords ? cell.padded(to: widths[column]) : cell.aligned(to: widths[column])
      }
      let line = cells.joined(separator: "   ")
      return String(line.reversed().drop { $0 == " " }.reversed())
    }
  }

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
