import TestSupport
import Glibc
import Testing

@testable import GrapevineCommandLine

/// Tests of a real process with arguments and input that aren't UTF-8 or have stray line endings.
@Suite(.inTurn, .timeLimit(.minutes(5))) struct TypedNodeTests {
  @Test func `Latin-1 labels are rejected, so that two different ones can't become equal`()
    async throws
  {
    for letter: UInt8 in [0xE4, 0xFC] {
      let label = Argument(bytes: Array("--label=M".utf8) + [letter])
      let node = try NodeTerminal(of: ["--bind=127.0.0.1:0", label])
      #expect(try await node.status() == 2, "\(node.transcript)")
      let code = String(letter, radix: 16)
      #expect(node.errors == "grapevine: --label is “M\\x\(code)”: it must be UTF-8\n")
    }
  }

  @Test func `a value that isn't UTF-8 keeps its bytes, in --set and in the set command`()
    async throws
  {
    let city = Array("M".utf8) + [0xFC]
    let node = try NodeTerminal(of: [
      "--bind=127.0.0.1:0", "--name=web-1", Argument(bytes: Array("--set=city=".utf8) + city),
    ])
    try await node.line("started web-1")
    node.type("show web-1 city")
    try await node.line(#"show web-1 city = "M\xfc""#)
    node.type(Array("set town ".utf8) + city + [10])
    try await node.line(#"set web-1 town = "M\xfc""#)
    node.type(Array("set h".utf8) + [0xFC] + Array("te 1\n".utf8))
    try await node.line(#"error "h\xfcte" is not UTF-8: write commands, names and keys in UTF-8"#)
  }

  @Test func `whitespace around names, labels and addresses is trimmed`() async throws {
    let one = try NodeTerminal(
      "--bind=127.0.0.1:0\r",
      "--name=web-1\r",
      "--label=prod\n"
    )
    let line = try await one.line("started web-1 at 127.0.0.1:")
    #expect(line.contains(", label prod, pid "))
    let two = try NodeTerminal(
      "--bind=127.0.0.1:0",
      "--label=prod",
      "--join= \(try await one.address())\r"
    )
    try await two.line("connected through web-1")
  }

  @Test func `a node prints its process ID at startup`() async throws {
    let text = try NodeTerminal("--bind=127.0.0.1:0")
    #expect(try await text.line("started").hasSuffix(", pid \(text.number)"))
    let json = try NodeTerminal("--bind=127.0.0.1:0", "--json")
    try await json.line(containing: #""pid": \#(json.number),"#)
  }
}
