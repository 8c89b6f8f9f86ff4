internal import GrapevineCore

/// Arguments or commands that can't be obeyed, with what would be right.
package struct UsageError: Error, Equatable, CustomStringConvertible {
  package let description: String

  /// Says what is wrong, on one line: what was typed may have characters that a terminal obeys.
  package init(_ description: String) {
    self.description = description.printable
  }

  /// Says that `word` is none of the `names` of its kind; without `advice`, lists them.
  package init(no kind: String, _ word: String, among names: [String], advice: String? = nil) {
    let advice = advice ?? "the \(kind)s are \(names.joined(separator: ", "))"
    self.init("there is no \(kind) “\(word)”\(Suggestion.hint(word, among: names)): \(advice)")
  }
}
