import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine

@Suite struct OptionValueTests {
  @Test func `durations are printed in the format that is parsed`() {
    for text in ["500ms", "2s", "1500ms", "2min", "24h", "0ms", "0.25ms", "1ms..5ms"] {
      #expect(ValueText.durations(text).map { ValueText.text($0) } == text)
    }
  }

  @Test func `sizes, counts and seeds reject signs, unknown units and overflow`() throws {
    #expect(try ValueText.size("4096") == 4_096)
    #expect(try ValueText.size("64KiB") == 65_536)
    #expect(try ValueText.size("1MiB") == 1_048_576)
    #expect(try ValueText.size("99999999999999MiB") == nil)
    #expect(try ValueText.size("1MB") == nil)
    #expect(try ValueText.count("10_000") == 10_000)
    #expect(try ValueText.count("+5") == nil)
    #expect(try ValueText.count("") == nil)
    #expect(try ValueText.seed("0xFFFFFFFFFFFFFFFF") == .max)
    #expect(try ValueText.seed("-1") == nil)
    #expect(try ValueText.seed("0x+1") == nil)
  }

  @Test(arguments: [("2,500", 2_500), ("10,000,000", 10_000_000), ("999,999", 999_999)])
  func `commas separate thousands`(text: String, number: Int) throws {
    #expect(try ValueText.count(text) == number)
    #expect(try ValueText.size(text) == number)
    #expect(try ValueText.seed(text) == UInt64(number))
  }

  @Test(arguments: ["2,5", "0,5", "0,500", "1,00", "1,0000", "1000,000", ",500", "5,", "1,,000"])
  func `misplaced commas are rejected`(text: String) {
    #expect(throws: ValueProblem.self) { try ValueText.count(text) }
    #expect(throws: ValueProblem.self) { try ValueText.size("\(text)KiB") }
    #expect(throws: ValueProblem.self) { try ValueText.seed(text) }
    #expect(ValueText.decimal(text) == nil)
  }
}
