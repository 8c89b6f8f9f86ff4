import Testing

@testable import GrapevineCommand
@testable import GrapevineCommandLine

/// Pins the requests on the control socket, since a command may be older or newer than its node.
@Suite struct ControlLineTests {
  private static let cases: [(Request, String)] = [
    (.set(key: "k", value: [0x2D]), "set k -"), (.delete(key: "--k"), "delete --k"),
    (.leave, "leave"), (.reload(keyFile: "f", mode: "seal"), "reload f seal"),
    (.page(path: "/live"), "page /live"),
    (
      .deliver(topic: "t", payload: [0x2D], timeout: .seconds(5)),
      "broadcast --timeout=5000ms -- t -"
    ),
    (
      .poll(topic: "t", payload: [0x78], names: ["a", "b"], keys: [], timeout: .seconds(1)),
      "ask --timeout=1000ms --to=a --to=b -- t x"
    ),
    (
      .poll(topic: "t", payload: [0x78], names: [], keys: ["k=v"], timeout: .seconds(1)),
      "ask --timeout=1000ms --key=k=v -- t x"
    ),
    (.reach(name: "a", timeout: .seconds(2)), "reach --timeout=2000ms -- a"),
  ]

  @Test(arguments: cases)
  func `a request keeps its words, and is parsed back`(request: Request, text: String) throws {
    let line = request.controlLine
    #expect((["\(line.verb)"] + line.words.map { "\($0)" }).joined(separator: " ") == text)
    #expect(try Request(line.verb, line.words) == request)
  }

  @Test func `words travel in hexadecimal`() throws {
    let words: [Argument] = ["json", "", Argument(bytes: [0xFF, 0x0A])]
    #expect(ControlLine(.set, words).text == "!set 6a736f6e  ff0a\n")
    #expect(ControlLine(.complete(Array("!set 6a736f6e  ff0a".utf8)))?.words == words)
  }

  @Test(arguments: [["t", "-"], ["--", "t"]] as [[Argument]])
  func `no request makes the node read its standard input`(words: [Argument]) {
    #expect(throws: UsageError.self) { try Request(.broadcast, words) }
  }
}
