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

@Suite struct MessageLedgerTests {
  @Test func `a message's latency ends when the last listener receives it`() {
    var ledger = Broadcasts.Ledger(listenerCount: 2)
    let number = ledger.recordSend(at: .zero)
    ledger.recordDelivery(number, by: 1, at: Instant(nanoseconds: 1_000_000))
    #expect(ledger.latencies.isEmpty && ledger.missingCount == 1)
    ledger.recordDelivery(number, by: 0, at: Instant(nanoseconds: 5_000_000))
    #expect(ledger.latencies == [5] && ledger.missingCount == 0)
  }

  @Test(arguments: [[0, 0, 1], [1, 0], [0, nil], [0, 1, 2]] as [[Int?]])
  func `a duplicate, reordered, corrupt or unsent message counts as invalid`(numbers: [Int?]) {
    var ledger = Broadcasts.Ledger(listenerCount: 2)
    for _ in 0..<2 { _ = ledger.recordSend(at: .zero) }
    for number in numbers { ledger.recordDelivery(number, by: 0, at: .zero) }
    #expect(ledger.invalidCount == 1)
  }
}

@Suite struct MessageOptionTests {
  @Test func `--size accepts the maximum payload size`() throws {
    #expect(try options("messages", "--size=1MiB").valueSize == ClusterMessage.payloadSizeLimit)
  }

  @Test(arguments: [
    ("--size=7", "from 8 to 1MiB"), ("--size=1048577", "from 8 to 1MiB"),
    ("--count=5 --rate=5", "--rate doesn't apply to --count"),
    ("--duration=5s --count=5", "--duration doesn't apply to --count"),
    ("--probes --nodes=3", "at least 4"), ("--network=simulated", "simulate-messages"),
  ])
  func `an invalid argument is rejected with a hint at the correct form`(
    line: String,
    answer: String
  ) {
    let words = line.split(separator: " ").map(String.init)
    #expect(failure(["messages"] + words)?.contains(answer) == true)
  }
}
