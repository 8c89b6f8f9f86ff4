import Testing

@testable import EvalScenarios
@testable import GrapevineCommand
@testable import GrapevineCommandLine
@testable import eval

/// Tests of input with the encodings, byte-order marks and line endings that editors produce.
@Suite struct TextEncodingTests {
  private let text = """
    {
      "build": "\(Thresholds.build)",
      "shard.key": {"instructions": 1, "allocations": 2, "bytes": 3}
    }

    """

  private func utf16(_ text: String, littleEndian: Bool) -> [UInt8] {
    text.utf16.flatMap { unit -> [UInt8] in
      let bytes = [UInt8(truncatingIfNeeded: unit), UInt8(truncatingIfNeeded: unit >> 8)]
      return littleEndian ? bytes : bytes.reversed()
    }
  }

  @Test func `thresholds are read with a byte-order mark and Windows line ends`() throws {
    let windows = text.split(separator: "\n").joined(separator: "\r\n")
    for saved in [text, "\u{FEFF}\(text)", windows, "\u{FEFF}\(windows)\r\n"] {
      let verdict = try Thresholds(file: Array(saved.utf8)).check([
        BenchFigures(name: "shard.key", instructions: 1, allocations: 2, bytes: 3)
      ])
      #expect(verdict == Thresholds.CheckResult())
    }
  }

  @Test(arguments: ["", "\u{FEFF}"], [true, false])
  func `a thresholds file in UTF-16 is rejected with an error that names the encoding`(
    mark: String,
    littleEndian: Bool
  ) {
    let error = #expect(throws: CommandError.self) {
      try Thresholds(file: utf16(mark + text, littleEndian: littleEndian))
    }
    #expect(error?.description == "it is UTF-16: it must be saved as UTF-8")
  }

  @Test func `invalid UTF-8 in a thresholds file is reported with its line number`() {
    let error = #expect(throws: CommandError.self) {
      try Thresholds(file: Array("\u{FEFF}{\r\n\"".utf8) + [0xFC] + Array("\": 1}".utf8))
    }
    #expect(error?.description == "line 2 is not UTF-8: it must be saved as UTF-8")
  }

  @Test func `commands are read from a file with a byte-order mark`() {
    var lines = InputLines()
    let bytes = Array("\u{FEFF}members\r\n\u{FEFF}x\n".utf8)
    #expect(lines.consume(bytes[..<2]) == [])
    #expect(
      lines.consume(bytes[2...]) == [
        .complete(Array("members".utf8)), .complete(Array("\u{FEFF}x".utf8)),
      ]
    )
  }

  @Test(arguments: ["", "\u{FEFF}"], [true, false])
  func `commands in UTF-16 are rejected with a single error`(mark: String, littleEndian: Bool) {
    var lines = InputLines()
    let bytes = utf16("\(mark)set role web\nmembers\n", littleEndian: littleEndian)
    #expect(lines.consume(bytes[...]) == [.utf16])
    #expect(lines.finish() == nil)
  }
}
