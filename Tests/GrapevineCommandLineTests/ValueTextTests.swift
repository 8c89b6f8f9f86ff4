import Testing

@testable import GrapevineCommandLine

@Suite struct ValueTextTests {
  @Test(arguments: [
    ("500ms", Duration.milliseconds(500)), ("2s", .seconds(2)), ("1.5s", .milliseconds(1_500)),
    ("0ms", .zero), ("250us", .microseconds(250)), ("2min", .seconds(120)),
    ("0.001ms", .microseconds(1)), ("24h", .seconds(86_400)),
  ])
  func `a duration is a number and a unit`(text: String, duration: Duration) {
    #expect(ValueText.duration(text) == duration)
  }

  @Test(arguments: ["", "ms", "5", "5 ms", "-5ms", "5d", "1e3ms", "infs", "nans", "1.2.3s", "٥ms"])
  func `an invalid duration is rejected`(text: String) {
    #expect(ValueText.duration(text) == nil)
  }

  @Test func `a duration can have several parts`() {
    for text in ["1m30s", "1min 30s", "0h1m29s1000ms"] {
      #expect(ValueText.duration(text) == .seconds(90))
    }
    for text in ["1m30", "30s1m", "1s1s", "1ms ", "m30s"] {
      #expect(ValueText.duration(text) == nil)
    }
  }

  @Test func `a range is one duration, or two in ascending order`() {
    #expect(ValueText.durations("1ms..5ms") == .milliseconds(1) ... .milliseconds(5))
    #expect(ValueText.durations("3ms") == .milliseconds(3) ... .milliseconds(3))
    for text in ["5ms..1ms", "..5ms", "1ms..", "1ms..2ms..3ms", "1..5ms", ""] {
      #expect(ValueText.durations(text) == nil)
    }
  }

  @Test func `the nearest word is suggested only if it is close`() {
    #expect(Suggestion.distance("kitten", "sitting") == 3)
    #expect(Suggestion.distance("", "abc") == 3)
    let names = ["bootstrap", "idle", "sync"]
    #expect(Suggestion.nearest(to: "synk", among: names) == "sync")
    #expect(Suggestion.nearest(to: "boot", among: names) == "bootstrap")
    #expect(Suggestion.nearest(to: "xyzzy", among: names) == nil)
  }
}
