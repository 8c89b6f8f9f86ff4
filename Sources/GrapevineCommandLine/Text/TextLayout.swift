/// Wraps and pads text to a column width.
package enum TextLayout {
  /// Joins items with commas, breaking lines only between items.
  package static func listed(_ items: [String], _ width: Int = 80) -> [String] {
    wrapWords(items.dropLast().map { "\($0)," } + items.suffix(1), width)
  }

  /// Wraps text at spaces into lines of at most `width` columns.
  package static func wrapped(_ text: String, _ width: Int = 80) -> [String] {
    wrapWords(text.split(separator: " ").map(String.init), width)
  }

  private static func wrapWords(_ words: [String], _ width: Int) -> [String] {
    words.reduce(into: []) { lines, word in
      guard let last = lines.last, last.count + word.count < width else {
        return lines.append(word)
      }
      lines[lines.count - 1] = "\(last) \(word)"
    }
  }
}

extension String {
  /// Pads the text with trailing spaces to `width` columns.
  package func padded(to width: Int) -> String { self + "".rightAligned(to: width - columnCount) }

  /// Right-aligns the text in `width` columns.
  package func rightAligned(to width: Int, with filler: Character = " ") -> String {
    String(repeating: filler, count: Swift.max(0, width - columnCount)) + self
  }
}
