/// Serializes JSON directly into bytes, and puts the commas between values.
///
/// It escapes all unprintable characters, even those that JSON allows, to protect terminals.
package struct JSONWriter {
  /// Where the output goes; scripts search it as text, so each keeps its layout.
  package enum Style {
    /// Has no spaces, and escapes `<` and `>` to protect browsers.
    case page
    /// Has a space after each colon and comma.
    case command
  }

  private let style: Style
  package private(set) var bytes: [UInt8] = []

  package init(_ style: Style) { self.style = style }

  /// Writes a number, `true`, `false` or `null`.
  package mutating func write(literal: String) {
    if let last = bytes.last, !"{[: ".utf8.contains(last) { write(separator: ",") }
    bytes += literal.utf8
  }

  package mutating func write(_ text: String) {
    write(literal: "\"")
    for scalar in text.unicodeScalars {
      switch scalar {
      case "\"", "\\": bytes += [UInt8(ascii: "\\"), UInt8(ascii: scalar)]
      case "\n": bytes += "\\n".utf8
      case _ where !scalar.isPrintable || style == .page && (scalar == "<" || scalar == ">"):
        for unit in scalar.utf16 {
          bytes += "\\u\(UInt8(unit >> 8).hexadecimal)\(UInt8(unit & 255).hexadecimal)".utf8
        }
      case ..."~": bytes.append(UInt8(ascii: scalar))
      default: bytes += scalar.utf8
      }
    }
    bytes.append(UInt8(ascii: "\""))
  }

  package mutating func writeObject(_ fields: (inout JSONWriter) -> Void) {
    write(literal: "{")
    fields(&self)
    bytes.append(UInt8(ascii: "}"))
  }

  package mutating func writeArray<Element>(
    _ elements: [Element],
    _ body: (inout JSONWriter, Element) -> Void
  ) {
    write(literal: "[")
    for element in elements { body(&self, element) }
    bytes.append(UInt8(ascii: "]"))
  }

  /// Writes a field's name; its value must follow.
  package mutating func write(name: String) {
    write(name)
    write(separator: ":")
  }

  private mutating func write(separator: Unicode.Scalar) {
    bytes.append(UInt8(ascii: separator))
    if style == .command { bytes.append(UInt8(ascii: " ")) }
  }
}

// MARK: Whole fields, with nil as `null`
extension JSONWriter {
  package mutating func add(_ name: String, _ text: String?) {
    write(name: name)
    if let text { write(text) } else { write(literal: "null") }
  }

  package mutating func add(_ name: String, _ number: (some Numeric & CustomStringConvertible)?) {
    write(name: name)
    write(literal: number?.description ?? "null")
  }

  package mutating func add(_ name: String, _ flag: Bool) {
    write(name: name)
    write(literal: flag.description)
  }

  package mutating func add(_ name: String, fields: (inout JSONWriter) -> Void) {
    write(name: name)
    writeObject(fields)
  }

  package mutating func add(_ name: String, texts: [String]) {
    write(name: name)
    writeArray(texts) { $0.write($1) }
  }

  /// Adds an array with an object for each element.
  package mutating func add<Element>(
    _ name: String,
    each elements: [Element],
    fields: (inout JSONWriter, Element) -> Void
  ) {
    write(name: name)
    writeArray(elements) { json, element in json.writeObject { fields(&$0, element) } }
  }
}
