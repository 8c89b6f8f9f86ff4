import TestSupport
import GrapevineTrials
import Glibc
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

/// Not `.computing`: the child would wait in that queue to be reaped, and block all exit tests.
@Suite(.slow, .timeLimit(.minutes(5))) struct TrapReportTests {
  @Test func `a trap prints the seed and its replay command before the process dies`()
    async throws
  {
    #if arch(x86_64)
      let signal = SIGILL
    #else
      let signal = SIGTRAP
    #endif
    let result = await #expect(
      processExitsWith: .signal(signal),
      observing: [\.standardErrorContent]
    ) {
      TrapReport.install()
      var options = Options(scenario: .simulate)
      options.givenSeeds = 4
      options.givenJobs = 2
      options.givenDuration = .seconds(1)
      let trapping: Campaign.SwarmFactory = { seed, options in
        precondition(seed != 2, "planted")
        return Campaign.swarm(seed, options)
      }
      let campaign = Campaign(options, swarms: trapping)
      _ = try campaign.run(EvalScenarios.Progress(isTerminal: false, write: { _ in }))
    }
    let text = String(decoding: result?.standardErrorContent ?? [], as: UTF8.self)
    #expect(text.contains("failed: seed 0x2 trapped; to replay it:"))
    #expect(text.contains("  swift run -c release eval simulate --seed 0x2 --duration 1s\n"))
  }
}
