/// The values that the options of a command line set.
package protocol OptionTarget: SendableMetatype {
  /// Where an option applies, if the program has several commands with one table of options.
  associatedtype Scope: Sendable = Never
}

/// One option of a command line: how it is called, what it takes, and where it applies.
package struct Option<Target: OptionTarget>: Sendable {
  /// As the help shows it: `--name`, or `--name PLACEHOLDER`.
  package let usage: String
  package let explanation: String
  /// What would be right, after “it must be”.
  private(set) var rule = ""
  /// What the help calls the default, of options that have all of theirs.
  package private(set) var standard: @Sendable (Target) -> String = { _ in "off" }
  /// Nil if the option applies everywhere.
  package private(set) var scope: Target.Scope?
  /// Says whether it can be given more than once.
  package private(set) var isRepeatable = false
  /// Puts the value into the options, or throws a ``ValueProblem``.
  private(set) var put: Put = { _, _ in }
  package typealias Put = @Sendable (inout Target, Argument) throws -> Void

  package init(_ usage: String, _ explanation: String) {
    (self.usage, self.explanation) = (usage, explanation)
  }

  package var name: String { String(usage.prefix { $0 != " " }) }
  var takesValue: Bool { usage != name }
  /// An option with two placeholders takes two arguments, which a zero byte then separates.
  private var takesPair: Bool { usage.split(separator: " ").count == 3 }
}

// What an option takes, and where.
extension Option {
  /// Where a value goes.
  package typealias Place<Value> = any WritableKeyPath<Target, Value> & Sendable

  private func with(_ change: (inout Option) -> Void) -> Option {
    var option = self
    change(&option)
    return option
  }

  package func takes(_ rule: String, or standard: String = "none", _ put: @escaping Put) -> Option {
    with { ($0.rule, $0.put) = (rule, put) }.otherwise { _ in standard }
  }

  /// Takes one of some words, each of which stands for a value.
  package func choice<Value: Equatable & Sendable>(
    _ place: Place<Value>,
    _ choices: KeyValuePairs<String, Value>
  ) -> Option {
    let words = choices.map(\.key)
    return takes("\(words.dropLast().joined(separator: ", ")) or \(words.last ?? "")") {
      $0[keyPath: place] = try choices[words.firstIndex(of: $1.text()).taken()].value
    }
    .otherwise { options in choices.first { $0.value == options[keyPath: place] }?.key ?? "" }
  }

  package func file(_ place: Place<String?>, _ rule: String = "the name of a file") -> Option {
    takes(rule) { $0[keyPath: place] = try ValueText.path($1.text()).taken() }
  }

  /// Takes a number that has no fixed default.
  package func count(
    _ place: Place<Int?>,
    _ range: ClosedRange<Int>,
    or text: String = "none"
  ) -> Option {
    takes("a whole number from \(range.lowerBound) to \(range.upperBound)", or: text) {
      $0[keyPath: place] = try ValueText.count($1.text()).taken(range.contains)
    }
  }

  /// Takes no value, and switches something on.
  package func sets(_ place: Place<Bool>) -> Option {
    with { $0.put = { options, _ in options[keyPath: place] = true } }
  }

  package func count(_ place: Place<Int>, _ range: ClosedRange<Int>) -> Option {
    takes("a whole number from \(range.lowerBound) to \(range.upperBound)") {
      $0[keyPath: place] = try ValueText.count($1.text()).taken(range.contains)
    }
    .otherwise { "\($0[keyPath: place])" }
  }

  /// Takes a duration in a range such as `1s..24h`.
  package func duration(_ place: Place<Duration>, _ limits: String, _ examples: String) -> Option {
    let ends = limits.split(separator: ".")
    return takes("a duration from \(ends[0]) to \(ends[1]), such as \(examples)") {
      let range = try ValueText.durations(limits).taken()
      $0[keyPath: place] = try ValueText.duration($1.text()).taken(range.contains)
    }
    .otherwise { $0[keyPath: place].text }
  }

  package func otherwise(_ standard: @escaping @Sendable (Target) -> String) -> Option {
    with { $0.standard = standard }
  }

  package func limited(to scope: Target.Scope) -> Option { with { $0.scope = scope } }

  /// The same option for a larger set of options, of which `part` is one.
  package func applied<Whole>(
    to part: any WritableKeyPath<Whole, Target> & Sendable
  ) -> Option<Whole> {
    var option = Option<Whole>(usage, explanation)
      .takes(rule) { try put(&$0[keyPath: part], $1) }
      .otherwise { standard($0[keyPath: part]) }
    option.isRepeatable = isRepeatable
    return option
  }

  package var repeatable: Option { with { $0.isRepeatable = true } }
}

/// Why a value is refused.
package enum ValueProblem: Error {
  /// It breaks the rule of its option, to which there may be something to add.
  case rule(String = "")
  /// What to say instead of the rule.
  case reason(String)
}

extension Optional {
  /// What was read of a value, if there is something and it is right.
  package func taken(_ isRight: (Wrapped) -> Bool = { _ in true }) throws -> Wrapped {
    guard let value = self, isRight(value) else { throw ValueProblem.rule() }
    return value
  }
}

// Reading a command line.
extension Option {
  /// Finds the options of `table` among the arguments, and hands all other words to `other`.
  ///
  /// A value follows `=`, or is the next argument. An error about an unknown option names the
  /// `command`, and the one that lists its options.
  package static func read(
    _ arguments: [Argument],
    by table: [Option],
    of command: (name: String, help: String),
    other: (Argument) throws -> Void
  ) throws -> [(option: Option, value: Argument)] {
    let known = table + [Option("--help", ""), Option("--version", "")]
    var given: [(option: Option, value: Argument)] = []
    var rest = arguments[...]
    while let argument = rest.popFirst() {
      guard argument.isOption, !argument.isGeneral else {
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
      guard option.takesValue || value == nil else { throw UsageError("\(name) takes no value") }
      func next() throws -> Argument {
        guard let word = rest.popFirst(), !word.bytes.starts(with: "--".utf8) else {
          throw UsageError("\(name) needs a value: \(option.usage), \(option.rule)")
        }
        return word
      }
      if option.takesValue, value == nil { value = try next() }
      if option.takesPair, let first = value {
        value = Argument(bytes: first.bytes + [0] + (try next()).bytes)
      }
      guard option.isRepeatable || !given.contains(where: { $0.option.name == option.name }) else {
        throw UsageError("\(name) is given twice")
      }
      given.append((option, value ?? ""))
    }
    return given
  }

  /// Puts the value into the options.
  ///
  /// - Throws: ``UsageError``, which names the option and says what would be right.
  package func apply(_ value: Argument, to options: inout Target) throws {
    do {
      try put(&options, value)
    } catch ValueProblem.reason(let reason) {
      throw UsageError("\(name) is “\(value.pair.first)”: \(reason)")
    } catch ValueProblem.rule(let note) {
      let meant = Suggestion.values(like: (try? value.text()) ?? "") { candidate in
        var copy = options
        return (try? put(&copy, Argument(candidate))) != nil
      }
      let hint = meant.isEmpty ? "" : " (did you mean \(meant.joined(separator: " or "))?)"
      throw UsageError("\(name) is “\(value)”: it must be \(rule)\(note)\(hint)")
    }
  }
}
