internal import Glibc
internal import GrapevineCore

/// One command-line argument, stored as raw bytes because it may not be valid UTF-8.
package struct Argument: Sendable, Equatable, ExpressibleByStringLiteral {
  package let bytes: [UInt8]

  package init(bytes: some Sequence<UInt8>) { self.bytes = Array(bytes) }
  package init(_ text: String) { self.init(bytes: text.utf8) }
  package init(stringLiteral text: String) { self.init(text) }

  package init(cString: UnsafePointer<CChar>) {
    self.init(bytes: UnsafeRawBufferPointer(start: cString, count: strlen(cString)))
  }

  /// This process's arguments after the program name, as raw bytes.
  ///
  /// `CommandLine.arguments` replaces invalid UTF-8, which can make different arguments equal.
  package static var ofProcess: [Argument] {
    (0..<Int(CommandLine.argc)).dropFirst().compactMap { CommandLine.unsafeArgv[$0] }.map {
      Argument(cString: $0)
    }
  }

  /// Returns the argument as a string.
  ///
  /// - Throws: ``ValueProblem`` if it is not UTF-8.
  package func text() throws -> String {
    guard let text = String(validating: bytes, as: UTF8.self) else {
      throw ValueProblem.reason("it must be UTF-8")
    }
    return text
  }

  /// The argument split at its first `=`; `value` is nil if there is no `=`.
  package var parts: (name: Argument, value: Argument?) {
    guard let end = bytes.firstIndex(of: UInt8(ascii: "=")) else { return (self, nil) }
    return (Argument(bytes: bytes[..<end]), Argument(bytes: bytes[(end + 1)...]))
  }

  /// The two values of a two-value option, which are stored with a zero byte between them.
  package var pair: (first: Argument, second: Argument) {
    let first = bytes.prefix { $0 != 0 }
    return (Argument(bytes: first), Argument(bytes: bytes.dropFirst(first.count + 1)))
  }

  package var isHelp: Bool { self == "--help" || self == "-h" }

  /// Whether this is `--help`, `-h` or `--version`, which every command accepts.
  package var isGlobalOption: Bool { isHelp || self == "--version" }

  /// Whether the argument starts with a hyphen or a Unicode dash.
  ///
  /// Editors often turn hyphens into dashes. A lone hyphen is not an option: by convention it means
  /// standard input.
  package var isOption: Bool {
    self != "-" && Suggestion.normalized(String(decoding: bytes, as: UTF8.self)).hasPrefix("-")
  }
}

extension Argument: CustomStringConvertible {
  /// The argument for use in messages: on one line and truncated to 100 characters.
  package var description: String {
    let text = bytes.printable
    return text.count > 100 ? "\(text.prefix(100))…" : text
  }
}
