/// Formats rows as a table with aligned columns.
package enum TextTable {
  /// Returns the lines of a table, without trailing spaces.
  ///
  /// The first row is the header. The first column is left-aligned, and the other columns are
  /// right-aligned unless `alignLeft` is set.
  package static func lines(_ rows: [[String]], alignLeft: Bool = false) -> [String] {
    let widths = rows[0].indices.map { column in rows.map { $0[column].columnCount }.max() ?? 0 }
    return rows.map { row in
      let cells = row.enumerated().map { column, cell in
        column == 0 || alignLeft
          ? cell.padded(to: widths[column]) : cell.rightAligned(to: widths[column])
      }
      let line = cells.joined(separator: "   ")
      return String(line.reversed().drop { $0 == " " }.reversed())
    }
  }
}
