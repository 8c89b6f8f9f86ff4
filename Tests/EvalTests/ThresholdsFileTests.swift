import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

/// Tests of thresholds files with the encodings and line endings that editors produce.
@Suite struct ThresholdsFileTests {
  private let text = """
    {
      "build": "\(Thresholds.build)",
      "shard.key": {"instructions": 1, "allocations": 2, "bytes": 3}
    }

    """

  @Test func `thresholds are read with a byte-order mark and Windows line ends`() throws {
    let windows = text.split(separator: "\n").joined(separator: "\r\n")
    for saved in [text, "\u{FEFF}\(text)", windows, "\u{FEFF}\(windows)\r\n"] {
      let verdict = try Thresholds(file: Array(saved.utf8)).check([
        BenchFigures(name: "shard.key", instructions: 1, allocations: 2, bytes: 3)
      ])
      #expect(verdict == Thresholds.CheckResult())
    }
  }

  @Test(arguments: [[0xFF, 0xFE, 0x7B, 0, 0x7D, 0], [0x22, 0xFC, 0x22]] as [[UInt8]])
  func `a file in another encoding is rejected as not UTF-8`(bytes: [UInt8]) {
    let error = #expect(throws: CommandError.self) { try Thresholds(file: bytes) }
    #expect(error?.description == "it is not UTF-8: it must be saved as UTF-8")
  }
}
