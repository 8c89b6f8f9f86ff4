import TestSupport
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

/// Tests of the parts of `peers`; the CI stage of that name runs the whole comparison.
@Suite(.inTurn) struct PeersTests {
  @Test func `each missing package is named`() {
    let all = Set(PeerSystem.allCases.flatMap { $0.missingPackages { _ in false } })
    let memberlist = "golang-github-hashicorp-memberlist-dev"
    #expect(all == ["golang-go", memberlist, "erlang-base", "redis-server", "gcc"])
    #expect(PeerSystem.memberlist.missingPackages { $0 != "go" } == ["golang-go"])
  }

  @Test func `a member reports each mark once, and only the last join`() {
    var record = EventRecord()
    record.expectedCount = 3
    for count in 1...2 {
      record.recordJoin()
      record.recordValue(EventRecord.value(mark: 300, writeCount: count))
    }
    record.recordDown("a")
    let events = record.drainLines().map { $0.drop(while: \.isNumber) }
    #expect(events == [" has 300", " knows 3", " down a"])
    #expect(record.drainLines().isEmpty)
  }

  @Test func `a cluster must be large enough for its victims`() {
    #expect(failure(["peers", "--nodes=9"])?.contains("at least 10") == true)
    #expect(failure(["peers", "--nodes=6", "--runs=1"]) == nil)
  }

  @Test func `runs that time out count for the median`() {
    func row(_ times: Double...) -> String {
      PeerTable.lines([("system", ["update_ms": Percentiles(times)])])[3]
    }
    #expect(row(1, 1_500, .infinity).contains("| 1.5 s "))
    #expect(row(1, .infinity, .infinity).contains("| timed out "))
  }

  @Test func `a child reads its input, and a write after its exit is harmless`() throws {
    let child = try ChildProgram.tethered(["/bin/sh", "-c", "read line; echo got $line"])
    child.write("set 1")
    #expect(child.wait() == 0)
    child.write("set 2")
    #expect(child.lines == ["got set 1"])
  }
}
