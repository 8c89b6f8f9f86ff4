import GrapevineCore

/// Serializes a JSON object directly into bytes; nil is written as `null`.
struct JSONObject {
  private var bytes: [UInt8] = []

  /// Returns the serialized object with these fields, followed by a newline.
  static func bytes(_ fields: (inout JSONObject) -> Void) -> [UInt8] {
    var json = JSONObject()
    json.enclose("{", "}\n", fields)
    return json.bytes
  }

  mutating func add(_ name: String, _ text: String?) {
    add(name, raw: text == nil ? nil : "")
    if let text { write(text) }
  }

  mutating func add(_ name: String, _ number: (some Numeric & CustomStringConvertible)?) {
    add(name, raw: number?.description)
  }

  mutating func add(_ name: String, _ flag: Bool) { add(name, raw: flag.description) }

  mutating func add(_ name: String, fields: (inout JSONObject) -> Void) {
    add(name, raw: "")
    enclose("{", "}", fields)
  }

  mutating func add(_ name: String, texts: [String]) {
    add(name, raw: "")
    enclose("[", "]") { for text in texts { $0.write(text) } }
  }

  /// Adds an array with an object for each element.
  mutating func add<Element>(
    _ name: String,
    each elements: [Element],
    fields: (inout JSONObject, Element) -> Void
  ) {
    add(name, raw: "")
    enclose("[", "]") { json in
      for element in elements { json.enclose("{", "}") { fields(&$0, element) } }
    }
  }

  private mutating func add(_ name: String, raw: String?) {
    write(name)
    bytes.append(UInt8(ascii: ":"))
    bytes += (raw ?? "null").utf8
  }

  private mutating func enclose(_ start: String, _ end: String, _ body: (inout Self) -> Void) {
    appendCommaIfNeeded()
    bytes += start.utf8
    body(&self)
    bytes += end.utf8
  }

  private mutating func appendCommaIfNeeded() {
    if let last = bytes.last, !"{[:".utf8.contains(last) { bytes.append(UInt8(ascii: ",")) }
  }

  /// Writes a string, also escaping markup and control characters to protect browsers and
  /// terminals.
  private mutating func write(_ text: String) {
    appendCommaIfNeeded()
    bytes.append(UInt8(ascii: "\""))
    for scalar in text.unicodeScalars {
      switch scalar {
      case "\"", "\\": bytes += [UInt8(ascii: "\\"), UInt8(ascii: scalar)]
      case ..<" ", "\u{7f}"..."\u{9f}", "<", ">":
        bytes += "\\u00".utf8
        bytes += UInt8(scalar.value).hexadecimal.utf8
      case ..."~": bytes.append(UInt8(ascii: scalar))
      default: bytes += scalar.utf8
      }
    }
    bytes.append(UInt8(ascii: "\""))
  }
}
