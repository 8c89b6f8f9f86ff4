import GrapevineCore
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine

/// Tests of the options of scenarios that inject faults.
@Suite struct FaultOptionTests {
  private func options(_ arguments: String...) throws -> Options {
    guard case .run(let options) = try Command(arguments: arguments) else {
      throw UsageError("help was read instead of a run")
    }
    return options
  }

  private func failure(_ arguments: String...) -> String? {
    do {
      _ = try Command(arguments: arguments)
      return nil
    } catch {
      return "\(error)"
    }
  }

  @Test func `each option is parsed into its field`() throws {
    #expect(try options("detect").kills == [.silence])
    #expect(try options("detect", "--kill=close").kills == [.close])
    #expect(try options("detect", "--kill=both").kills == [.silence, .close])
    #expect(try options("detect", "--victims=32").victims == 32)
    #expect(try options("partition").victims == 0)
    #expect(try options("partition", "--victims=1").victims == 1)
    #expect(try options("partition", "--length=24h").length == .seconds(86_400))
    #expect(try options("partition", "--shape=60/4").shape == .sides([60, 4]))
    #expect(try options("detect", "--expiry=5s").expiry == .seconds(5))
    #expect(try options("load", "--rate=100").rate == 100)
    #expect(try options("idle", "--one-way-cuts=16").oneWayCuts == 16)
    #expect(try options("--push=off").push == .off)
    #expect(try options("--push=on").push == .tree)
  }

  @Test func `shared options have a separate default in each scenario`() throws {
    #expect(try options("idle").duration == .seconds(30))
    #expect(try options("idle", "--network=loopback").duration == .seconds(10))
    #expect(try options("sync").keyCount == 10_000)
    #expect(try options("idle", "--duration=24h").duration == .seconds(86_400))
  }

  @Test func `an invalid argument is rejected with a hint at the correct form`() {
    #expect(failure("detect", "--kill=softly")?.contains("silence, close or both") == true)
    #expect(failure("--push=maybe")?.contains("must be on or off") == true)
    #expect(failure("detect", "--nodes=8", "--victims=8")?.contains("less than the 8") == true)
    #expect(failure("partition", "--nodes=8", "--shape=3/4")?.contains("must add up to 8") == true)
    #expect(failure("partition", "--shape=64")?.contains("such as 32/32") == true)
    #expect(failure("detect", "--victims=0")?.contains("at least 1") == true)
    #expect(failure("detect", "--shape=32/32")?.contains("only to partition") == true)
    let cuts = failure("idle", "--network=loopback", "--one-way-cuts=1")
    #expect(cuts?.contains("only to --network simulated") == true)
  }

  @Test func `a partition shape is a list of node counts or the first side's fraction`() {
    #expect(PartitionShape("32/32")?.sizes(of: 64) == [32, 32])
    #expect(PartitionShape("1/2/3")?.sizes(of: 6) == [1, 2, 3])
    #expect(PartitionShape("32/32")?.sizes(of: 65) == nil)
    // Int.max twice plus 66 would wrap around to 64.
    let half = "9223372036854775807"
    #expect(PartitionShape("\(half)/\(half)/66")?.sizes(of: 64) == nil)
    #expect(PartitionShape("0.25")?.sizes(of: 64) == [16, 48])
    #expect(PartitionShape("0.001")?.sizes(of: 8) == [1, 7])
    #expect(PartitionShape.halves.sizes(of: 5) == [3, 2])
    for text in ["", "/", "3/", "0/4", "1.5", "1", "-1/2", "a/b"] {
      #expect(PartitionShape(text) == nil, "\(text)")
    }
  }

  @Test func `a heading wraps at 80 columns, and only between conditions`() throws {
    for scenario in Scenario.allCases {
      var options = Options(scenario: scenario)
      options.network = .loopback
      options.givenNodes = 10_000
      options.shape = .halves
      options.givenSeed = .max
      let lines = Evaluation.heading(options)
      #expect(lines.allSatisfy { $0.count <= 80 })
      let hasSeed = lines.contains { $0.hasSuffix("seed 18446744073709551615") }
      #expect(hasSeed == ![.bench, .ring, .exits, .peers, .reads, .calls].contains(scenario))
    }
    #expect(Evaluation.heading(Options(scenario: .propagate)).count == 2)
    #expect(TextLayout.listed(["one two", "three", "four"], 15) == ["one two, three,", "four"])
  }

  @Test func `a debug build warns about real-time measurements, but not simulated ones`() {
    var options = Options(scenario: .propagate)
    #expect(Evaluation.debugBuildWarning(options, isOptimized: false).isEmpty)
    options.network = .loopback
    #expect(Evaluation.debugBuildWarning(options, isOptimized: true).isEmpty)
    for timed in [options, Options(scenario: .shard), Options(scenario: .messages)] {
      #expect(
        Evaluation.debugBuildWarning(timed, isOptimized: false).first?.contains("-c release")
          == true
      )
    }
  }
}
