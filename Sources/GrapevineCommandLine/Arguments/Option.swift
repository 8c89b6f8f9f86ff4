/// A type whose properties are set by parsing a table of command-line options.
package protocol OptionTarget: SendableMetatype {
  /// Identifies the commands that accept an option, if several commands share one option table.
  associatedtype Scope: Sendable = Never
}

/// A command-line option: its name, help text, value parser and scope.
package struct Option<Target: OptionTarget>: Sendable {
  /// The syntax shown in the help: `--name` or `--name PLACEHOLDER`.
  package let usage: String
  package let explanation: String
  /// A description of the valid values, which follows “it must be” in error messages.
  private(set) var rule = ""
  /// Returns the default value as the help shows it, given a target with no options applied.
  package private(set) var defaultText: @Sendable (Target) -> String = { _ in "off" }
  /// The commands that accept the option; nil for all commands.
  package private(set) var scope: Target.Scope?
  /// Whether the option can be given more than once.
  package private(set) var isRepeatable = false
  /// The only valid values, for completion; empty if there is no such list.
  package private(set) var choices: [String] = []
  /// Parses a value and stores it in the target, or throws a ``ValueProblem``.
  private(set) var assign: Assignment = { _, _ in }
  package typealias Assignment = @Sendable (inout Target, Argument) throws -> Void

  package init(_ usage: String, _ explanation: String) {
    (self.usage, self.explanation) = (usage, explanation)
  }

  package var name: String { String(usage.prefix { $0 != " " }) }
  package var needsValue: Bool { usage != name }
  /// Whether the option has two placeholders, and so consumes two arguments; see ``Argument/pair``.
  package var needsTwoValues: Bool { usage.split(separator: " ").count == 3 }
}

// MARK: Builders
extension Option {
  /// A key path to the property that stores an option's value.
  package typealias Field<Value> = any WritableKeyPath<Target, Value> & Sendable

  private func with(_ change: (inout Option) -> Void) -> Option {
    var option = self
    change(&option)
    return option
  }

  package func accepts(
    _ rule: String,
    default text: String = "none",
    _ assign: @escaping Assignment
  ) -> Option {
    with { ($0.rule, $0.assign) = (rule, assign) }.describingDefault { _ in text }
  }

  /// Accepts one of the keys of `choices`, and stores the corresponding value.
  package func choice<Value: Equatable & Sendable>(
    _ field: Field<Value>,
    _ choices: KeyValuePairs<String, Value>
  ) -> Option {
    let words = choices.map(\.key)
    return accepts("\(words.dropLast().joined(separator: ", ")) or \(words.last ?? "")") {
      $0[keyPath: field] = try choices[words.firstIndex(of: $1.text()).validated()].value
    }
    .offering(words)
    .describingDefault { options in choices.first { $0.value == options[keyPath: field] }?.key ?? ""
    }
  }

  package func file(_ field: Field<String?>, _ rule: String = "the name of a file") -> Option {
    accepts(rule) { $0[keyPath: field] = try ValueText.path($1.text()).validated() }
  }

  /// Accepts an optional integer in `range`; `text` describes the default in the help.
  package func count(
    _ field: Field<Int?>,
    _ range: ClosedRange<Int>,
    default text: String = "none"
  ) -> Option {
    accepts("a whole number from \(range.lowerBound) to \(range.upperBound)", default: text) {
      $0[keyPath: field] = try ValueText.count($1.text()).validated(range.contains)
    }
  }

  /// Makes the option a flag that has no value and sets `field` to true.
  package func flag(_ field: Field<Bool>) -> Option {
    with { $0.assign = { options, _ in options[keyPath: field] = true } }
  }

  package func count(_ field: Field<Int>, _ range: ClosedRange<Int>) -> Option {
    accepts("a whole number from \(range.lowerBound) to \(range.upperBound)") {
      $0[keyPath: field] = try ValueText.count($1.text()).validated(range.contains)
    }
    .describingDefault { "\($0[keyPath: field])" }
  }

  /// Accepts a duration within `limits`, a range such as `1s..24h`.
  package func duration(_ field: Field<Duration>, _ limits: String, _ examples: String) -> Option {
    let bounds = limits.split(separator: ".")
    return accepts("a duration from \(bounds[0]) to \(bounds[1]), such as \(examples)") {
      let range = try ValueText.durations(limits).validated()
      $0[keyPath: field] = try ValueText.duration($1.text()).validated(range.contains)
    }
    .describingDefault { $0[keyPath: field].text }
  }

  package func describingDefault(_ describe: @escaping @Sendable (Target) -> String) -> Option {
    with { $0.defaultText = describe }
  }

  package func offering(_ choices: [String]) -> Option { with { $0.choices = choices } }

  package func limited(to scope: Target.Scope) -> Option { with { $0.scope = scope } }

  /// Converts this option to an option of `Whole`, which stores a `Target` at the key path `part`.
  package func applied<Whole>(
    to part: any WritableKeyPath<Whole, Target> & Sendable
  ) -> Option<Whole> {
    var option = Option<Whole>(usage, explanation)
      .accepts(rule) { try assign(&$0[keyPath: part], $1) }
      .describingDefault { defaultText($0[keyPath: part]) }
    option.isRepeatable = isRepeatable
    return option.offering(choices)
  }

  package var repeatable: Option { with { $0.isRepeatable = true } }
}

/// The reason why an option's value was rejected.
package enum ValueProblem: Error {
  /// The value violates the option's rule; the string is appended to the error message.
  case rule(String = "")
  /// A specific explanation, which replaces the rule in the error message.
  case reason(String)
}

extension Optional {
  /// Returns the parsed value, or throws ``ValueProblem`` if it is nil or fails `isValid`.
  package func validated(_ isValid: (Wrapped) -> Bool = { _ in true }) throws -> Wrapped {
    guard let value = self, isValid(value) else { throw ValueProblem.rule() }
    return value
  }
}

// MARK: Parsing
extension Option {
  /// Extracts the options of `table` from `arguments`, and passes all other arguments to `other`.
  ///
  /// An option's value follows `=` or is the next argument. The error for an unknown option
  /// mentions `command.name` and points to `command.help`.
  package static func parse(
    _ arguments: [Argument],
    using table: [Option],
    of command: (name: String, help: String),
    other: (Argument) throws -> Void
  ) throws -> [(option: Option, value: Argument)] {
    let known = table + [Option("--help", ""), Option("--version", "")]
    var given: [(option: Option, value: Argument)] = []
    var rest = arguments[...]
    while let argument = rest.popFirst() {
      guard argument.isOption, !argument.isGlobalOption else {
        try other(argument)
        continue
      }
      var (name, value) = argument.parts
      guard let option = known.first(where: { Argument($0.name) == name }) else {
        let text = String(decoding: name.bytes, as: UTF8.self)
        let hint = Suggestion.hint(ofOption: text, among: known.map(\.name))
        let advice = "\(command.help) lists the options"
        throw UsageError("\(command.name) has no option “\(name)”\(hint): \(advice)")
      }
      guard option.needsValue || value == nil else { throw UsageError("\(name) takes no value") }
      func next() throws -> Argument {
        guard let word = rest.popFirst(), !word.bytes.starts(with: "--".utf8) else {
          throw UsageError("\(name) needs a value: \(option.usage), \(option.rule)")
        }
        return word
      }
      if option.needsValue, value == nil { value = try next() }
      if option.needsTwoValues, let first = value {
        value = Argument(bytes: first.bytes + [0] + (try next()).bytes)
      }
      guard option.isRepeatable || !given.contains(where: { $0.option.name == option.name }) else {
        throw UsageError("\(name) is given twice")
      }
      given.append((option, value ?? ""))
    }
    return given
  }

  /// Parses `value` and stores it in `options`.
  ///
  /// - Throws: ``UsageError``, which names the option and the expected form.
  package func apply(_ value: Argument, to options: inout Target) throws {
    do {
      try assign(&options, value)
    } catch ValueProblem.reason(let reason) {
      throw UsageError("\(name) is “\(value.pair.first)”: \(reason)")
    } catch ValueProblem.rule(let detail) {
      let suggestions = Suggestion.values(like: (try? value.text()) ?? "") { candidate in
        var copy = options
        return (try? assign(&copy, Argument(candidate))) != nil
      }
      let hint =
        suggestions.isEmpty ? "" : " (did you mean \(suggestions.joined(separator: " or "))?)"
      throw UsageError("\(name) is “\(value)”: it must be \(rule)\(detail)\(hint)")
    }
  }
}
