import TestSupport
import GrapevineCore
import Testing

@testable import GrapevineCommand
@testable import GrapevineCommandLine

@Suite struct InstructionTests {
  private func failure(_ line: String) -> String? {
    do {
      _ = try Request(instruction: line.utf8)
      return nil
    } catch {
      return "\(error)"
    }
  }

  @Test(arguments: [
    ("set role web", Request.set(key: "role", value: Array("web".utf8))),
    ("  set\trole   a  b \r", .set(key: "role", value: Array("a  b".utf8))),
    ("set k it's \"so\"", .set(key: "k", value: Array("it's \"so\"".utf8))),
    ("set \"a b\" \"\"", .set(key: "a b", value: [])),
    ("set \"a\u{A0}b\" \u{A0}", .set(key: "a\u{A0}b", value: Array("\u{A0}".utf8))),
    (#"set k " \n\t\"\\\x00\xFF\u{1F418} ""#, .set(key: "k", value: escaped)),
    ("delete role", .delete(key: "role")), ("members", .members), ("metrics", .metrics),
    ("show web-1", .show(name: "web-1", key: nil)),
    ("show \"a b\" role", .show(name: "a b", key: "role")), ("leave", .leave), ("quit", .leave),
    ("exit", .leave), ("help", .help), ("?", .help), ("\u{feff}members\r", .members),
  ])
  func `a line is parsed into its request`(line: String, request: Request) throws {
    #expect(try Request(instruction: line.utf8) == request)
  }

  private static let escaped: [UInt8] =
    [32, 10, 9, 34, 92, 0, 255] + Array("🐘".utf8) + [32]

  @Test(arguments: ["", "  ", "\t\r", "\u{feff}", "\u{feff}# a comment"])
  func `a blank line or a comment is ignored`(line: String) throws {
    #expect(try Request(instruction: line.utf8) == nil)
  }

  @Test func `a value can have arbitrary bytes, but a key must be UTF-8`() throws {
    let line: [UInt8] = Array("set k ".utf8) + [0xFF, 0x20, 0xFE]
    #expect(try Request(instruction: line) == .set(key: "k", value: [0xFF, 0x20, 0xFE]))
    let wrong: [UInt8] = Array("set ".utf8) + [0xFF, 0x20, 1]
    #expect(throws: UsageError.self) { try Request(instruction: wrong) }
  }

  @Test func `a command in another encoding is rejected as not UTF-8`() {
    let line: [UInt8] = [0xFF, 0xFE] + "help".utf8.flatMap { [$0, 0] }
    let error = #expect(throws: UsageError.self) { try Request(instruction: line) }
    #expect(error?.description.contains("is not UTF-8") == true)
  }

  @Test(arguments: [
    ("st role web", "there is no command “st” (did you mean set?): the commands are set, delete"),
    ("membrs", "did you mean members?"), ("status", "there is no command “status”: the commands"),
    ("set", "set takes a key and a value, as in: set role web"),
    ("set role", "set takes a key and a value, as in: set role something"),
    ("set role=web", "set takes a key and a value, as in: set role web"),
    ("set \"\" x", "set takes a key and a value"), ("delete", "delete takes a key, as in: delete"),
    ("delete a b", "unexpected “b” at the end of delete"), ("show", "show takes a member's name"),
    ("show a b c", "unexpected “c” at the end of show"), ("members all", "unexpected “all” at the"),
    ("set k \"a", "the closing quote is missing"), ("set k \"a\"b", "a space must follow the"),
    (#"set k "\q""#, "a backslash must be followed"), (#"set k "\xg0""#, "a backslash must be"),
    (#"set k "\u{d800}""#, "a backslash must be followed"), (#"set k "\"#, "a backslash must be"),
    ("listen", "listen takes a topic"), ("ask load", "ask takes a topic and a text, as in: ask"),
    ("send web-1 hello", "send takes a member's name, a topic and a text, as in: send web-1 news"),
    ("set k \"a\" b", "unexpected “b” at the end of set"),
    ("set\u{A0}role web", "“set\\u{a0}role” has a non-ASCII space: type a plain one"),
    ("set role\u{A0}web server", "“role\\u{a0}web” has a non-ASCII space"),
  ])
  func `an invalid line is rejected with a hint at the correct form`(line: String, answer: String) {
    #expect(failure(line)?.contains(answer) == true, "\(failure(line) ?? "taken")")
  }

  @Test func `input that arrives in chunks is split into lines`() {
    var lines = InputLines()
    #expect(lines.consume(Array("se".utf8)[...]) == [])
    #expect(
      lines.consume(Array("t\n\nb\nc".utf8)[...]) == [
        .complete(Array("set".utf8)), .complete([98]),
      ]
    )
    #expect(lines.finish() == .complete([99]))
    #expect(lines.finish() == nil)
  }

  @Test(.slow) func `a line at the length limit is accepted, and a longer one is rejected`() {
    let longest = [UInt8](repeating: 120, count: InputLines.limit)
    var lines = InputLines()
    #expect(lines.consume(longest[...] + [10]) == [.complete(longest)])
    #expect(lines.consume(longest[...]) == [])
    #expect(lines.consume([120]) == [])
    #expect(lines.consume([120, 10, 121, 10]) == [.tooLong, .complete([121])])
  }
}

@Suite struct ByteTextTests {
  @Test(arguments: [
    ("web", "web"), ("a  b", "a  b"), ("naïve 🐘", "naïve 🐘"), ("", #""""#), (" a", #"" a""#),
    ("a ", #""a ""#), ("\"a\"", #""\"a\"""#), ("a\"b", "a\"b"), (#"a\b"#, #"a\b"#),
    ("a\r\nb\t\"", #""a\r\nb\t\"""#), ("\u{1B}[2J", #""\u{1b}[2J""#),
    ("\u{202E}x", #""\u{202e}x""#), ("a\\\0", #""a\\\u{0}""#),
  ])
  func `text is printed verbatim unless it is ambiguous or has control characters`(
    text: String,
    shown: String
  ) {
    #expect(ByteText.formatted(Array(text.utf8)) == shown)
  }

  @Test func `bytes that aren't UTF-8 are printed as hexadecimal escapes`() {
    #expect(ByteText.formatted([0xFF, 65, 0xC3, 0x28]) == #""\xffA\xc3(""#)
    #expect(ByteText.formatted([0xE2, 0x82]) == #""\xe2\x82""#)
  }

  @Test func `a fatal error shows no key`() {
    let key = String(repeating: "0f", count: 32)
    #expect(hidingKeys(in: "“0x\(key)\\n\(key.prefix(34))” at fe80::1") == "“0x…\\n…” at fe80::1")
    #expect(hidingKeys(in: "\(key.prefix(44)) or \(key)") == "… or …")
  }

  @Test func `a long value is truncated and followed by its size`() {
    #expect(ByteText.formatted(Array("abcdef".utf8), limit: 6) == "abcdef")
    #expect(ByteText.formatted(Array("abcdefg".utf8), limit: 6) == "abcdef… (7 B)")
    #expect(ByteText.formatted(Array("é\néé".utf8), limit: 2) == #""é\n"… (7 B)"#)
  }

  @Test func `a name with spaces is quoted`() {
    #expect(ByteText.word("web-1") == "web-1")
    #expect(ByteText.word("own er") == "\"own er\"")
    #expect(ByteText.word("own\u{A0}er") == "\"own\u{A0}er\"")
    #expect(ByteText.word("a \"b\"") == #""a \"b\"""#)
  }

  @Test func `a printed value parses back to the same bytes`() throws {
    var generator = Xoshiro256(seed: 1)
    for count in 0..<2_000 {
      let bytes = (0..<count % 12).map { _ in
        UInt8(truncatingIfNeeded: generator.next()) >> UInt8(generator.next() & 3)
      }
      let line = "set k \(ByteText.formatted(bytes))"
      #expect(try Request(instruction: line.utf8) == .set(key: "k", value: bytes), "\(bytes)")
    }
  }

  @Test func `Base64 matches the test vectors of RFC 4648`() {
    let texts = ["", "f", "fo", "foo", "foob", "fooba", "foobar"].map { Array($0.utf8) }
    let expected = ["", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"]
    #expect(texts.map { Base64.text(of: $0) } == expected)
    #expect(Base64.text(of: [0xFB, 0xFF]) == "+/8=")
  }
}
