import Glibc
import TestSupport
import Testing

@testable import EvalScenarios
@testable import GrapevineCommand
@testable import GrapevineCommandLine
@testable import eval

/// Tests what `eval` shares with the command `grapevine`.
@Suite struct NodeScenarioTests {
  @Test func `eval node reads the options of a node, and has its own help`() throws {
    #expect(try nodeOptions(["--bind=:81"]).bind == ":81")
    #expect(failure(["node", "-v"])?.contains("eval node --help lists the options") == true)
    #expect(Program.node.help.split(separator: "\n").allSatisfy { $0.count <= 80 })
    #expect(failure(["--json", "x", "node"])?.contains("must be the first word") == true)
    #expect(failure(["nod"])?.contains("did you mean node?") == true)
    #expect(try Command(arguments: ["node", "--help"]) == .nodeHelp)
    #expect(try Command(arguments: ["-h", "node", "--bind", "x"]) == .nodeHelp)
    #expect(Help.fullText.contains("eval node [OPTIONS]"))
  }

  @Test func `--version prints the version`() throws {
    let library = getenv("LD_LIBRARY_PATH").map { ["LD_LIBRARY_PATH=\(String(cString: $0))"] }
    let program = try ChildProgram(
      [try builtProgram("eval"), "--version"],
      environment: library ?? []
    )
    #expect(program.wait() == 0)
    #expect(program.output == "\(VersionText.text)\n")
  }
}
