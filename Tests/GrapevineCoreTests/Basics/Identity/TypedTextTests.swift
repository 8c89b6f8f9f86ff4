import GrapevineCore
import Testing

@Suite struct `User-entered text` {
  @Test(arguments: [
    ("", ""), (" \t\r\n", ""), ("web 1", "web 1"), ("web-1\n", "web-1"), (" web-1", "web-1"),
    ("\u{feff}web-1\r\n", "web-1"), ("\u{a0}é\u{2028}", "é"), ("e\u{301} ", "e\u{301}"),
  ])
  func `is trimmed of white space and a byte-order mark`(text: String, trimmed: String) {
    #expect(text.trimmed.utf8.elementsEqual(trimmed.utf8))
  }

  @Test(arguments: [
    ("web 1 é “\\”", "web 1 é “\\”"), ("a\r\n\tb", #"a\r\n\tb"#), ("\u{1b}[2J", #"\u{1b}[2J"#),
    ("\u{0}\u{9b}\u{202e}\u{2028}\u{feff}\u{a0}", #"\u{0}\u{9b}\u{202e}\u{2028}\u{feff}\u{a0}"#),
  ])
  func `is printed with invisible characters escaped`(text: String, printed: String) {
    #expect(text.printable == printed)
    #expect(printed.printable == printed)
  }

  @Test func `is printed with bytes that aren't UTF-8 escaped`() {
    let bytes: [UInt8] = Array("é\r".utf8) + [0xFC, 0x41, 0xE2, 0x82]
    #expect(bytes.printable == #"é\r\xfcA\xe2\x82"#)
  }
}
