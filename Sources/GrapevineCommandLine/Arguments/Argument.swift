internal import Glibc
internal import GrapevineCore

/// One word of a command line: bytes, which are text only if they are UTF-8.
package struct Argument: Sendable, Equatable, ExpressibleByStringLiteral {
  package let bytes: [UInt8]

  package init(bytes: some Sequence<UInt8>) { self.bytes = Array(bytes) }
  package init(_ text: String) { self.init(bytes: text.utf8) }
  package init(stringLiteral text: String) { self.init(text) }

  /// The words behind the program's name, as the system passes them.
  ///
  /// `CommandLine.arguments` replaces what is not UTF-8, so that different words become equal.
  package static var ofProcess: [Argument] {
    (0..<Int(CommandLine.argc)).dropFirst().compactMap { CommandLine.unsafeArgv[$0] }.map {
      Argument(bytes: UnsafeRawBufferPointer(start: $0, count: strlen($0)))
    }
  }

  /// The word as text.
  ///
  /// - Throws: ``ValueProblem`` if it is not UTF-8.
  package func text() throws -> String {
    guard let text = String(validating: bytes, as: UTF8.self) else {
      throw ValueProblem.reason("it must be UTF-8")
    }
    return text
  }

  /// What stands before the first `=`, and what stands behind it; nil if there is none.
  package var parts: (name: Argument, value: Argument?) {
    guard let end = bytes.firstIndex(of: UInt8(ascii: "=")) else { return (self, nil) }
    return (Argument(bytes: bytes[..<end]), Argument(bytes: bytes[(end + 1)...]))
  }

  /// The two values of an option that takes two.
  package var pair: (first: Argument, second: Argument) {
    let first = bytes.prefix { $0 != 0 }
    return (Argument(bytes: first), Argument(bytes: bytes.dropFirst(first.count + 1)))
  }

  package var isHelp: Bool { self == "--help" || self == "-h" }

  /// Whether it is one of the options that every command has.
  package var isGeneral: Bool { isHelp || self == "--version" }

  /// Whether the word is meant as an option; editors turn its hyphens into other dashes.
  ///
  /// A hyphen alone is the usual name of standard input.
  package var isOption: Bool {
    self != "-" && Suggestion.typed(String(decoding: bytes, as: UTF8.self)).hasPrefix("-")
  }
}

extension Argument: CustomStringConvertible {
  /// The word as messages show it: on one line, at most 100 characters of it.
  package var description: String {
    let text = String(validating: bytes, as: UTF8.self)?.printable ?? escaped
    return text.count > 100 ? "\(text.prefix(100))…" : text
  }

  /// ASCII as it is, and the number of each other byte: which letters those are nobody knows.
  private var escaped: String {
    bytes.map { 0x20..<0x7F ~= $0 ? "\(Unicode.Scalar($0))" : $0.escaped }.joined()
  }
}

extension UInt8 {
  /// The byte as `\xHH`.
  package var escaped: String { "\\x" + String(self, radix: 16).aligned(to: 2, with: "0") }
}
