internal import GrapevineCore

/// An error for invalid arguments or commands, whose message describes the correct usage.
package struct UsageError: Error, Equatable, CustomStringConvertible {
  package let description: String

  /// Creates an error, escaping control characters because the message may quote user input.
  package init(_ description: String) {
    self.description = description.shortened(to: 800).printable
  }

  /// Creates the error for a `word` that is not in `names`.
  ///
  /// The message ends with `advice` or, by default, with the list of names.
  package init(unknown kind: String, _ word: String, among names: [String], advice: String? = nil) {
    let advice = advice ?? "the \(kind)s are \(names.joined(separator: ", "))"
    self.init("there is no \(kind) “\(word)”\(Suggestion.hint(word, among: names)): \(advice)")
  }
}
