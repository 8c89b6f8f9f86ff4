internal import GrapevineCore

/// A JSON value whose objects preserve the order of their members.
package indirect enum JSON: Sendable, Equatable {
  case null
  case boolean(Bool)
  case integer(Int)
  /// An integer that may not fit in `Int`, such as a seed.
  case unsigned(UInt64)
  case number(Double)
  case string(String)
  case array([JSON])
  case object([(name: String, value: JSON)])

  package static func == (first: JSON, second: JSON) -> Bool { first.text == second.text }

  /// The members of an object; empty for any other value.
  package var members: [(name: String, value: JSON)] {
    if case .object(let members) = self { members } else { [] }
  }

  package func member(_ name: String) -> JSON? { members.first { $0.name == name }?.value }

  /// Returns the object with the members of `other` appended.
  package func adding(_ other: JSON) -> JSON { .object(members + other.members) }

  /// The number at a dotted path, such as `propagation_ms.p50`; nil if there is none.
  package subscript(path: String) -> Double? {
    path.split(separator: ".").reduce(self) { $0.member(String($1)) ?? .null }.asNumber
  }

  /// The value as a `Double`; nil if it is not a number.
  package var asNumber: Double? {
    switch self {
    case .number(let number): number
    case .integer(let number): Double(number)
    case .unsigned(let number): Double(number)
    case .null, .boolean, .string, .array, .object: nil
    }
  }

  /// The value formatted for a file, with each top-level member on its own line.
  package var text: String {
    let lines = members.map { "\($0.name.json.line): \($0.value.line)" }
    return lines.isEmpty ? line : "{\n  \(lines.joined(separator: ",\n  "))\n}"
  }

  /// The value on one line, which is safe to print to a terminal.
  package var line: String {
    var writer = JSONWriter(.command)
    write(to: &writer)
    return String(decoding: writer.bytes, as: UTF8.self)
  }

  private func write(to writer: inout JSONWriter) {
    switch self {
    case .null: writer.write(literal: "null")
    case .boolean(let value): writer.write(literal: "\(value)")
    case .integer(let value): writer.write(literal: "\(value)")
    case .unsigned(let value): writer.write(literal: "\(value)")
    case .number(let value): writer.write(literal: JSON.text(of: value))
    case .string(let value): writer.write(value)
    case .array(let elements): writer.writeArray(elements) { $1.write(to: &$0) }
    case .object(let members):
      writer.writeObject { writer in
        for (name, value) in members {
          writer.write(name: name)
          value.write(to: &writer)
        }
      }
    }
  }

  /// Formats a number with at most six decimals.
  ///
  /// Infinity and NaN become `null`, because JSON can't represent them.
  private static func text(of value: Double) -> String {
    guard value.isFinite else { return "null" }
    return value.magnitude < 1e12 ? NumberText.trimmed(value, 6) : "\(value)"
  }
}

/// A type that can be a value in a ``JSON`` dictionary literal.
package protocol JSONConvertible {
  var json: JSON { get }
}

extension JSON: JSONConvertible, ExpressibleByDictionaryLiteral {
  package var json: JSON { self }

  package init(dictionaryLiteral members: (String, any JSONConvertible)...) {
    self = .object(members.map { ($0, $1.json) })
  }
}

extension Int: JSONConvertible { package var json: JSON { .integer(self) } }
extension UInt64: JSONConvertible { package var json: JSON { .unsigned(self) } }
extension Double: JSONConvertible { package var json: JSON { .number(self) } }
extension String: JSONConvertible { package var json: JSON { .string(self) } }
extension Array: JSONConvertible where Element: JSONConvertible {
  package var json: JSON { .array(map(\.json)) }
}
extension Optional: JSONConvertible where Wrapped: JSONConvertible {
  package var json: JSON { self?.json ?? .null }
}
