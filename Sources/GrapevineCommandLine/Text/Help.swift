/// The layout of the text that `--help` prints.
package enum Help {
  package static let columns = 80
  /// Both programs have the command `node`.
  package static let nodeSummary = "runs a real node, prints cluster events, and takes commands"

  /// Titles with their texts beside them, which begin at the column `indentation`.
  package static func section(
    _ heading: String,
    _ entries: [(String, String)],
    _ indentation: Int
  ) -> [String] {
    ["", heading]
      + entries.flatMap { title, text in
        TextLayout.wrapped(text, columns - indentation).enumerated().map { index, line in
          (index == 0 ? "  \(title)" : "").padded(to: indentation) + line
        }
      }
  }
}
