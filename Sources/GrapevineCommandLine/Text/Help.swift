/// The layout of the text that `--help` prints.
package enum Help {
  package static let columns = 80

  /// Lays out a two-column section, with each description starting at the column `indentation`.
  package static func section(
    _ heading: String,
    _ entries: [(String, String)],
    _ indentation: Int
  ) -> [String] {
    ["", heading]
      + entries.flatMap { title, text -> [String] in
        let fits = title.isEmpty || title.count + 2 < indentation
        let lines = TextLayout.wrapped(text, columns - indentation).enumerated().map {
          index,
          line in
          (index == 0 && fits ? "  \(title)" : "").padded(to: indentation) + line
        }
        return fits ? lines : ["  \(title)"] + lines
      }
  }
}
