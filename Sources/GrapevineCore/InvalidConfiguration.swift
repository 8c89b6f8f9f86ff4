/// A setting that is out of its range.
public struct InvalidConfiguration: Error, Hashable, Sendable, CustomStringConvertible {
  /// The setting's name, such as `gossip.interval`.
  public let name: String
  /// The value that was given.
  public let value: String
  /// The allowed values, such as `10 ms to 1 h`.
  public let rule: String
  /// A specific explanation for cases where `rule` alone is not enough.
  ///
  /// For example: `the port is 65536: it must be at most 65535`.
  package let problem: String?

  /// Creates an error about the setting `name`.
  public init(name: String, value: String, rule: String) {
    self.init(name: name, value: value, rule: rule, problem: nil)
  }

  package init(name: String, value: String, rule: String, problem: String?) {
    self.name = name
    self.value = value
    self.rule = rule
    self.problem = problem
  }

  /// The part of the description that follows the value and a colon.
  package var reason: String { problem ?? "it must be \(rule)" }

  /// The error as a sentence.
  public var description: String { "\(name) is \(value): \(reason)".printable }
}

extension InvalidConfiguration {
  /// Whether the names, the values and the rules are equal.
  public static func == (first: InvalidConfiguration, second: InvalidConfiguration) -> Bool {
    // Ignore `problem`, because user code can't set it when constructing an expected error.
    first.name == second.name && first.value == second.value && first.rule == second.rule
  }

  /// Hashes the name, the value and the rule.
  public func hash(into hasher: inout Hasher) {
    hasher.combine(name)
    hasher.combine(value)
    hasher.combine(rule)
  }
}

extension InvalidConfiguration {
  /// Validates a node name or cluster label, ignoring leading and trailing white space.
  ///
  /// Text that contains U+FFFD is rejected. Different invalid inputs would decode to the same text,
  /// which could merge two clusters.
  package static func check(
    word: String,
    name: String,
    value: String
  ) throws(InvalidConfiguration) {
    let rule = "1 to 255 bytes of UTF-8"
    let size = word.trimmed.utf8.count
    var problem: String?
    if word.unicodeScalars.contains("\u{fffd}") {
      problem = "it has U+FFFD in place of bytes that are not UTF-8: it must be \(rule)"
    } else if size == 0, !word.isEmpty {
      problem = "there is only white space in it: it must be \(rule)"
    } else if 1...255 ~= size {
      return
    }
    throw InvalidConfiguration(name: name, value: value, rule: rule, problem: problem)
  }
}
