import TestSupport
import GrapevineCore
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

@Suite(.slow, .inTurn, .serialized, .timeLimit(.minutes(2))) struct MessageLoadTests {
  private func measure(_ given: Options) async throws -> Outcome {
    let small = given.with { ($0.givenNodes, $0.interval) = (4, .milliseconds(100)) }
    return try await BlockingThread.run {
      try Program.measureNested(small, Progress(isTerminal: false, write: { _ in }))
    }
  }

  @Test(arguments: ["--loss=0.1", "--tcp-only", "--size=8", "--size=4KiB"])
  func `every node receives every broadcast of a burst`(argument: String) async throws {
    let outcome = try await measure(options("messages", "--count=200", argument))
    #expect(outcome.failures == [])
    #expect(outcome.json["deliveries"] == 800)
    #expect(outcome.json["broadcast_ms.p99"] != nil)
  }

  @Test func `each latency probe is measured with and without load`() async throws {
    let outcome = try await measure(options("messages", "--rate=20", "--duration=1s", "--probes"))
    // Whether the rate is reached depends on the machine.
    #expect(outcome.failures.filter { !$0.hasPrefix("only ") } == [])
    #expect(outcome.json["deliveries"] == 80)
    for name in ["topic", "update", "send", "ask", "detection"] {
      #expect(outcome.json["loaded_\(name)_ms.p50"] != nil)
      #expect(outcome.json["quiet_\(name)_ms.p50"] != nil)
    }
    #expect(outcome.json["large_broadcast_ms.p50"] != nil)
  }
}
