internal import EvalScenarios
internal import GrapevineCommandLine

/// Formats text, numbers, commands and tables for the HTML report.
enum PageText {
  private static let entities: [Unicode.Scalar: String] = [
    "&": "&amp;", "<": "&lt;", ">": "&gt;", "\"": "&quot;",
  ]

  /// Escapes HTML special characters.
  static func escaped(_ text: some StringProtocol) -> String {
    text.unicodeScalars.map { entities[$0] ?? String($0) }.joined()
  }

  /// Formats a number with about three significant digits, and commas as thousands separators.
  static func number(_ value: Double) -> String {
    let magnitude = value.magnitude
    guard magnitude < 1e15 else { return "\(value)" }
    let digits = magnitude >= 100 ? 0 : magnitude >= 10 ? 1 : magnitude >= 0.1 ? 2 : 4
    let text = NumberText.trimmed(value, digits)
    guard magnitude >= 1_000 else { return text }
    let whole = text.drop { $0 == "-" }
    let grouped = whole.enumerated().map { index, digit in
      index > 0 && (whole.count - index) % 3 == 0 ? ",\(digit)" : "\(digit)"
    }
    return (value < 0 ? "-" : "") + grouped.joined()
  }

  /// Returns the full shell command that runs `eval` with `arguments`.
  static func command(_ arguments: [String]) -> String {
    "swift run -c release eval " + arguments.joined(separator: " ")
  }

  static func commands(_ commands: [[String]]) -> String {
    "<pre>\(commands.map { escaped(command($0)) }.joined(separator: "\n"))</pre>"
  }

  /// Returns an HTML table whose first row and first column are headers.
  static func table(_ rows: [[String]]) -> String {
    let titles = rows[0].map { "<th scope=\"col\">\(escaped($0))</th>" }
    let lines = rows.dropFirst().map { cells in
      "<tr><th scope=\"row\">\(escaped(cells[0]))</th>"
        + cells.dropFirst().map { "<td>\(escaped($0))</td>" }.joined() + "</tr>"
    }
    return """
      <div class="wide"><table>
      <tr>\(titles.joined())</tr>
      \(lines.joined(separator: "\n"))
      </table></div>
      """
  }
}
