internal import GrapevineCore

/// Computes “did you mean” suggestions for mistyped words.
package enum Suggestion {
  /// Returns the nearest candidate within an edit distance of two.
  ///
  /// If there is none, returns a candidate that starts with `word`, provided that `word` has at
  /// least four characters.
  package static func nearest(to word: String, among candidates: [String]) -> String? {
    let ranked = candidates.filter { abs($0.utf8.count - word.utf8.count) <= 2 }.map {
      (name: $0, distance: distance(word, $0))
    }
    guard let best = ranked.min(by: { $0.distance < $1.distance }), best.distance <= 2 else {
      return candidates.first { word.count >= 4 && $0.hasPrefix(word) }
    }
    return best.name
  }

  /// Returns a “did you mean” suffix for an error about `word`; empty if no candidate is close.
  package static func hint(_ word: String, among candidates: [String]) -> String {
    nearest(to: word, among: candidates).map { " (did you mean \($0)?)" } ?? ""
  }

  /// Returns the Levenshtein distance between the UTF-8 bytes of two words.
  package static func distance(_ first: String, _ second: String) -> Int {
    let target = Array(second.utf8)
    var row = Array(0...target.count)
    for (index, letter) in first.utf8.enumerated() {
      var diagonal = row[0]
      row[0] = index + 1
      for column in target.indices {
        let replaced = diagonal + (target[column] == letter ? 0 : 1)
        diagonal = row[column + 1]
        row[column + 1] = min(replaced, row[column] + 1, row[column + 1] + 1)
      }
    }
    return row[target.count]
  }
}

// MARK: Pasted and reformatted input
extension Suggestion {
  /// Returns a “did you mean” suffix for an unknown option.
  ///
  /// `name` may contain Unicode dashes or spaces from pasted text.
  package static func hint(ofOption name: String, among names: [String]) -> String {
    let word = normalized(name).drop { $0 == "-" }.prefix { $0 != " " }
    // Skip single letters, which would match any short option name.
    return word.count > 1 ? hint("--\(word)", among: names) : ""
  }

  /// Trims the text, and replaces Unicode dashes and whitespace with ASCII hyphens and spaces.
  static func normalized(_ text: String) -> String {
    text.trimmed.reduce(into: "") { result, letter in
      let isDash = letter.unicodeScalars.first?.properties.generalCategory == .dashPunctuation
      result.append(isDash || letter == "\u{2212}" ? "-" : letter.isWhitespace ? " " : letter)
    }
  }

  /// Returns valid values that the user may have meant by the invalid value `text`.
  ///
  /// It tries removing whitespace, replacing commas with decimal points, and removing commas.
  package static func values(like text: String, where isValid: (String) -> Bool) -> [String] {
    let trimmed = text.trimmed
    if trimmed != text, isValid(trimmed) { return [trimmed] }
    let compact = trimmed.filter { !$0.isWhitespace }
    var values = [compact]
    if compact.contains(",") {
      values.append(String(compact.map { (letter: Character) in letter == "," ? "." : letter }))
      let number = compact.prefix { $0 == "," || $0.isWholeNumber }
      if (try? ValueText.count(String(number))) != nil {
        values.append(compact.filter { $0 != "," })
      }
    }
    return values.filter { $0 != text && isValid($0) }
  }
}
