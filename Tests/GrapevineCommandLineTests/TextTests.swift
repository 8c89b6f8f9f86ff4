import Testing

@testable import GrapevineCommandLine

@Suite struct TextTests {
  @Test func `numbers are rounded to the requested number of digits`() {
    #expect(NumberText.fixed(1.005, 2) == "1.00")
    #expect(NumberText.fixed(2.5, 0) == "3")
    #expect(NumberText.fixed(0.0625, 3) == "0.063")
    #expect(NumberText.fixed(-0.001, 2) == "0.00")
    #expect(NumberText.fixed(-1.25, 1) == "-1.3")
    #expect(NumberText.trimmed(1.5, 6) == "1.5")
    #expect(NumberText.trimmed(100, 6) == "100")
    #expect(NumberText.bytes(262_144) == "256.0 KiB")
  }

  @Test func `a table aligns its columns`() {
    let rows = [["ms", "p50", "max"], ["until all hold it", "9.5", "1200"], ["half", "-", ""]]
    #expect(
      TextTable.lines(rows) == [
        "ms                  p50    max",
        "until all hold it   9.5   1200",
        "half                  -",
      ]
    )
  }

  @Test func `text wraps between words`() {
    #expect(TextLayout.wrapped("one two  three four", 8) == ["one two", "three", "four"])
    #expect(TextLayout.wrapped("incomprehensible", 4) == ["incomprehensible"])
    #expect(TextLayout.wrapped("", 8).isEmpty)
  }
}
