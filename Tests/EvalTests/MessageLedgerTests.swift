import GrapevineCore
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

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
