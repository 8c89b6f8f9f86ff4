internal import GrapevineCore

/// Finds what a mistyped word was meant to be.
package enum Suggestion {
  /// The candidate that takes the fewest single changes to reach; nil if that is more than two.
  package static func nearest(to word: String, among candidates: [String]) -> String? {
    let ranked = candidates.map { (name: $0, distance: distance(word, $0)) }
    guard let best = ranked.min(by: { $0.distance < $1.distance }), best.distance <= 2 else {
      return candidates.first { word.count >= 4 && $0.hasPrefix(word) }
    }
    return best.name
  }

  /// What to add to an error about `word`: the nearest candidate as a question, or nothing.
  package static func hint(_ word: String, among candidates: [String]) -> String {
    nearest(to: word, among: candidates).map { " (did you mean \($0)?)" } ?? ""
  }

  /// The number of letters to insert, delete or replace to make one word of the other
  /// (Levenshtein).
  package static func distance(_ first: String, _ second: String) -> Int {
    let goal = Array(second.utf8)
    var row = Array(0...goal.count)
    for (index, letter) in first.utf8.enumerated() {
      var diagonal = row[0]
      row[0] = index + 1
      for column in goal.indices {
        let replaced = diagonal + (goal[column] == letter ? 0 : 1)
        diagonal = row[column + 1]
        row[column + 1] = min(replaced, row[column] + 1, row[column + 1] + 1)
      }
    }
    return row[goal.count]
  }
}

// What editors, web pages and scripts make of what was typed.
extension Suggestion {
  /// What to add to an error about an option's name, which may have been pasted.
  package static func hint(ofOption name: String, among names: [String]) -> String {
    let word = typed(name).drop { $0 == "-" }.prefix { $0 != " " }
    // One letter is near to every short option.
    return word.count > 1 ? hint("--\(word)", among: names) : ""
  }

  /// The text with a plain hyphen for every dash, and a plain space for every other one.
  static func typed(_ text: String) -> String {
    text.trimmed.reduce(into: "") { typed, letter in
      let isDash = letter.unicodeScalars.first?.properties.generalCategory == .dashPunctuation
      typed.append(isDash || letter == "\u{2212}" ? "-" : letter.isWhitespace ? " " : letter)
    }
  }

  /// Other ways to write a value, of which `text` is a wrong one: without white space, and with a
  /// point or nothing for its comma.
  package static func values(like text: String, where isRight: (String) -> Bool) -> [String] {
    let trimmed = text.trimmed
    if trimmed != text, isRight(trimmed) { return [trimmed] }
    let dense = trimmed.filter { !$0.isWhitespace }
    var values = [dense]
    if dense.contains(",") {
      values.append(String(dense.map { (letter: Character) in letter == "," ? "." : letter }))
      let number = dense.prefix { $0 == "," || $0.isWholeNumber }
      if (try? ValueText.count(String(number))) != nil {
        values.append(dense.filter { $0 != "," })
      }
    }
    return values.filter { $0 != text && isRight($0) }
  }
}
