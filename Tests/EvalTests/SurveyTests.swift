import TestSupport
import GrapevineTrials
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

@Suite(.computing) struct SurveyTests {
  @Test(.slow) func `a survey tolerates one late cluster in a hundred, and no worse fault`() throws
  {
    let survey = Survey(try options("survey", "--nodes=3"))
    let good = try SurveyTrial(OrdinaryCluster(seed: 7, sizeLimit: 3)).run()
    func failures(among count: Int, _ spoil: (inout SurveyReport) -> Void) -> [String] {
      var bad = good
      spoil(&bad)
      return survey.outcome(of: Array(repeating: good, count: count - 1) + [bad]).failures
    }
    let limit = good.cluster.delayLimit
    #expect(failures(among: 100) { $0.delay = limit * 2 }.isEmpty)
    #expect(failures(among: 99) { $0.delay = limit * 2 }.count == 1)
    #expect(failures(among: 99) { $0.packets = $0.packetBudget + 1 }.count == 1)
    #expect(failures(among: 100) { ($0.detachmentCount, $0.hasConverged) = (1, false) }.count == 2)
    let command = "swift run -c release eval survey --runs 1 --seed 7 --nodes 3"
    #expect(
      failures(among: 100) { $0.delay = limit * 4 } == ["4.0 times the limit\n    " + command]
    )
  }

  @Test func `every cluster has a steady writer and a healthy rare one`() {
    let clusters = (0..<500).map { OrdinaryCluster(seed: $0, sizeLimit: 3 + Int($0 % 9)) }
    #expect(clusters.allSatisfy { (1...$0.size - 2).contains($0.writerCount) && $0.size <= 11 })
    #expect(Set(clusters.map(\.trouble)).count == OrdinaryCluster.Trouble.allCases.count + 1)
    #expect(failure(["survey", "--nodes=2"])?.contains("at least 3") == true)
  }

  @Test func `the plot puts late clusters above the limit, and extreme ones at its edge`() {
    let rows = LimitPlot.lines([(0, 30), (1e9, 1e9 - 1)]).dropFirst().dropLast(2)
    #expect(rows.first?.hasSuffix("x") == true && rows.last?.hasPrefix("    1 │·") == true)
  }
}
