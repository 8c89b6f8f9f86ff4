/// The layout of the text that `--help` prints.
package enum Help {
  package static let columns = 80
  /// The summary of the `node` command, which `grapevine` and `eval` share.
  package static let nodeSummary = "runs a real node, prints cluster events, and takes commands"

  /// Lays out a two-column section, with each description starting at the column `indentation`.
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
