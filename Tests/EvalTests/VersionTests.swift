import GrapevineCore
import TestSupport
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

@Suite struct VersionTests {
  @Test func `the version matches the changelog, and its text includes the wire format`() throws {
    let root = #filePath.split(separator: "/").dropLast(3).reduce("") { "\($0)/\($1)" }
    let changes = try readFile("\(root)/CHANGELOG.md").split(separator: "\n")
    let latest = try #require(changes.first { $0.hasPrefix("## ") }).dropFirst(3)
    #expect(latest == Release.version)
    #expect(VersionText.text == "Grapevine \(Release.version), wire format 1")
  }

  @Test(arguments: [["--version"], ["idle", "--version"]])
  func `--version works with any command and takes no value`(arguments: [String]) throws {
    #expect(try Command(arguments: arguments) == .version)
    let answer = failure(Array(arguments.dropLast()) + ["--version=1"])
    #expect(answer == "--version takes no value")
  }

  @Test func `--version prints the version`() throws {
    let program = try ChildProgram(
      [try builtProgram("eval"), "--version"],
      environment: ChildProgram.inherited(["LD_LIBRARY_PATH"])
    )
    #expect(program.wait() == 0)
    #expect(program.output == "\(VersionText.text)\n")
  }
}
