package import GrapevineCommandLine

/// A table column that selects one number from a JSON object and formats it.
///
/// A scenario records each result once, in the form that `--json` writes. Tables and plots read it
/// from that object.
package struct Column: Sendable {
  package typealias Rows = [(name: String, value: JSON)]
  package typealias Format = @Sendable (Double) -> String

  package let title: String
  private let path: String
  /// The divisor for display: 1,000 shows milliseconds as seconds.
  private let unit: Double
  private let format: Format

  package init(_ title: String, _ path: String, unit: Double = 1, as format: @escaping Format) {
    (self.title, self.path, self.unit, self.format) = (title, path, unit, format)
  }

  package init(_ title: String, _ path: String, unit: Double = 1, digits: Int = 0) {
    self.init(title, path, unit: unit) { $0.fixed(digits) }
  }

  package func value(in object: JSON) -> Double? { object[path].map { $0 / unit } }

  package func cell(in object: JSON) -> String { value(in: object).map(format) ?? "-" }

  /// Returns the cells of a table, header row first.
  package static func cells(_ cornerTitle: String, _ columns: [Column], _ rows: Rows) -> [[String]]
  {
    let header = [cornerTitle] + columns.map(\.title)
    return [header] + rows.map { name, object in [name] + columns.map { $0.cell(in: object) } }
  }
}
