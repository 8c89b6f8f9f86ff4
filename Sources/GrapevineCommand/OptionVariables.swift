internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine

/// Reads options from the environment, such as `--key-file` from `GRAPEVINE_KEY_FILE`.
struct OptionVariables: Sendable {
  /// The options that are the same for all commands on a host.
  ///
  /// Only `node` and `lead` read the others. A short command with the node's name would be refused.
  static let sharedOptions: Set<String> = [
    "--control", "--join", "--join-timeout", "--label", "--preset", "--interval", "--tcp-only",
    "--no-fast-detection", "--key-file", "--timeout", "--zone", "--encryption", "--packet-size",
    "--trust-network",
  ]

  /// The variables that describe one `node` or `lead`, so that its children must not inherit them.
  static let ofOneProcess: Set<String> = Set(
    (NodeOptions.table.map(\.name) + CommandOptions.table(for: .lead).map(\.name))
      .filter { !sharedOptions.contains($0) }.map(name)
  )

  /// This process's variables, each as `NAME=VALUE`.
  static var environment: [Argument] {
    (0...).lazy.map { environ[$0] }.prefix { $0 != nil }.compactMap(\.self)
      .map { Argument(cString: $0) }
  }

  var variables: [Argument] = []

  static func name(of option: String) -> String {
    "GRAPEVINE_" + option.dropFirst(2).uppercased().replacing("-", with: "_")
  }

  /// Returns the value of an option's variable; empty if it is unset.
  func value(of option: String) -> Argument {
    let name = Argument(Self.name(of: option))
    let bytes = variables.first { $0.parts.name == name }?.parts.value?.bytes ?? []
    // A file with Windows line ends leaves a carriage return.
    return Argument(bytes: bytes.dropLast(bytes.last == UInt8(ascii: "\r") ? 1 : 0))
  }

  /// Sets those of `options` that have a variable, and returns their names.
  func apply<Target>(_ options: [Option<Target>], to target: inout Target) throws -> [String] {
    try options.compactMap { option in
      let (name, text) = (Self.name(of: option.name), value(of: option.name))
      guard text != "" else { return nil }
      do {
        for value in try Self.values(in: text, of: option) { try option.apply(value, to: &target) }
      } catch {
        throw UsageError("\(name): \(error)")
      }
      return option.name
    }
  }

  static func values(in text: Argument, of option: Option<some Any>) throws -> [Argument] {
    guard option.needsValue else {
      guard let isOn = Bool(word: "\(text)") else {
        throw UsageError("it is “\(text)”, but must be true or false")
      }
      return isOn ? [""] : []
    }
    guard option.isRepeatable else { return [text] }
    var values: [Argument] = []
    for line in text.bytes.split(separator: UInt8(ascii: "\n")) {
      var words = LineWords(line)
      while let word = try words.next() {
        if option.needsTwoValues {
          guard let rest = try words.next(isLast: true) else {
            throw UsageError("a command must follow “\(Argument(bytes: word))”: \(option.usage)")
          }
          values.append(Argument(bytes: word + [0] + rest))
        } else if option.name == "--set" {
          values.append(Argument(bytes: word))
        } else {
          values += word.split(separator: UInt8(ascii: ",")).map(Argument.init(bytes:))
        }
      }
    }
    guard !values.contains(where: { [$0, $0.pair.second].contains { "\($0)".hasPrefix("'") } })
    else {
      throw UsageError("it is “\(text)”, but only double quotes group words here")
    }
    return values
  }
}
