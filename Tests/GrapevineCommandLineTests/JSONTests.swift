import Testing

@testable import GrapevineCommandLine

@Suite struct JSONTests {
  @Test func `JSON output preserves member order and escapes strings`() {
    let value = JSON.object([
      ("scenario", .string("a\"b\\c\n\u{1}é")),
      ("nodes", .integer(64)),
      ("seed", .unsigned(.max)),
      ("loss", .number(0.25)),
      ("hops", .null),
      ("bad", .number(.nan)),
      ("propagation_ms", ["p50": 1.5, "max": 1.5]),
    ])
    #expect(
      value.text == """
        {
          "scenario": "a\\"b\\\\c\\n\\u0001é",
          "nodes": 64,
          "seed": 18446744073709551615,
          "loss": 0.25,
          "hops": null,
          "bad": null,
          "propagation_ms": {"p50": 1.5, "max": 1.5}
        }
        """
    )
  }

  @Test func `a nested JSON value can be printed on one line`() {
    let value = JSON.object([
      ("a", .array([.boolean(true), .null, .string("\n")])),
      ("b", .object([("c", .boolean(false))])),
      ("d", .array([])),
    ])
    #expect(value.line == #"{"a": [true, null, "\n"], "b": {"c": false}, "d": []}"#)
  }

  @Test func `unprintable characters are escaped, and markup is not`() {
    let text = "<\u{7f}\u{202e}\u{e0001}>"
    #expect(text.json.line == #""<\u007f\u202e\udb40\udc01>""#)
  }

  @Test func `a value survives writing and parsing`() throws {
    let value = JSON.object([
      ("none", .null), ("yes", .boolean(true)), ("no", .boolean(false)), ("least", .integer(.min)),
      ("seed", .unsigned(.max)), ("share", .number(-0.125)),
      ("text", .string("a \"quoted\" \\ line\n\u{1}é")),
      ("list", .array([.integer(1), .array([]), .object([])])),
    ])
    #expect(try JSON(text: value.text) == value)
    #expect(try JSON(text: value.text).member("share") == .number(-0.125))
    #expect(try JSON(text: value.text).member("Share") == nil)
    #expect(try JSON(text: "[1]").member("1") == nil)
  }

  @Test(arguments: [
    (" [ 1 ,\t2 ] \r\n", JSON.array([.integer(1), .integer(2)])),
    ("1e3", .number(1_000)), ("0.5E-1", .number(0.05)), ("-0", .integer(0)),
    ("9223372036854775807", .integer(.max)), ("9223372036854775808", .unsigned(1 << 63)),
    ("18446744073709551616", .number(0x1p64)),
    (#""\u0041\u00e9\ud83d\uDE00\/\b\f\n\r\t""#, .string("Aé😀/\u{8}\u{C}\n\r\t")),
  ])
  func `whitespace, number formats and escapes are parsed`(text: String, value: JSON) throws {
    #expect(try JSON(text: text) == value)
  }

  @Test func `integers and floating-point numbers are distinguished`() throws {
    guard case .integer(7) = try JSON(text: "7"), case .number(7) = try JSON(text: "7.0") else {
      Issue.record("7 and 7.0 are not what they were")
      return
    }
  }

  @Test(arguments: [
    ("", "line 1, column 1: a value is expected"),
    ("{\n  \"a\": 1\n  \"b\": 2}", "line 3, column 3: “,” or “}” is expected"),
    ("{\"a\" 1}", "line 1, column 6: “:” is expected"),
    ("{\"a\": 1, \"a\": 2}", "line 1, column 10: duplicate name “a”"),
    ("{\"a\": 1,}", "a name in quotes is expected"), ("{a: 1}", "a name in quotes is expected"),
    ("[1 2]", "“,” or “]” is expected"), ("[1,]", "a value is expected"),
    ("[1", "“,” or “]” is expected"), ("1 2", "line 1, column 3: unexpected text after the value"),
    ("01", "a number can't begin with 0"), ("1.", "a digit is expected"),
    ("-", "a digit is expected"), ("1e", "a digit is expected"), ("+1", "a value is expected"),
    ("1e999", "line 1, column 1: 1e999 is out of range"), ("nul", "a value is expected"),
    ("\"a", "line 1, column 1: the string that begins here has no end"),
    ("\"\n\"", "a control character must be written as \\u"),
    (#""\x""#, "line 1, column 3: unknown escape"),
    (#""\u-000""#, "four hexadecimal digits are expected"),
    (#""\u00""#, "four hexadecimal digits are expected"),
    (#""\ud83d""#, "half of a surrogate pair"), (#""\udc00""#, "half of a surrogate pair"),
    (#""\ud83d\u0041""#, "half of a surrogate pair"),
  ])
  func `invalid JSON is rejected with the position and the reason`(text: String, reason: String) {
    let error = #expect(throws: CommandError.self) { try JSON(text: text) }
    #expect(error?.description.contains(reason) == true, "\(String(describing: error))")
  }

  @Test func `values can be nested at most 64 levels deep`() throws {
    func nested(_ depth: Int) -> String {
      String(repeating: "[", count: depth) + String(repeating: "]", count: depth)
    }
    _ = try JSON(text: nested(64))
    let error = #expect(throws: CommandError.self) { try JSON(text: nested(65)) }
    #expect(error?.description == "line 1, column 65: the value is nested too deeply")
  }
}
