internal import EvalScenarios
internal import GrapevineCommandLine

/// Text within a page.
enum PageText {
  private static let markup: [Unicode.Scalar: String] = [
    "&": "&amp;", "<": "&lt;", ">": "&gt;", "\"": "&quot;",
  ]

  /// The text with what would be markup written otherwise.
  static func escaped(_ text: some StringProtocol) -> String {
    text.unicodeScalars.map { markup[$0] ?? String($0) }.joined()
  }

  /// The number with as many digits as are worth reading, and commas between thousands.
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

  /// The command that a person pastes.
  static func command(_ arguments: [String]) -> String {
    "swift run -c release eval " + arguments.joined(separator: " ")
  }

  static func commands(_ commands: [[String]]) -> String {
    "<pre>\(commands.map { escaped(command($0)) }.joined(separator: "\n"))</pre>"
  }

  /// A table whose first row is the header, and whose other rows begin with their names.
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
