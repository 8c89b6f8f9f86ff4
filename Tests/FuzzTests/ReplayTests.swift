import TestSupport
import FoundationEssentials
import FuzzTargets
import Glibc
import Testing

/// Replays the fuzzer's corpus and every input that ever caused a crash.
struct ReplayTests {
  /// The path of a target's input folder, where `name` is `Corpus` or `Crashes`.
  private static func folder(_ name: String, _ target: FuzzTarget) -> String {
    let root = #filePath.split(separator: "/").dropLast(2).reduce("") { "\($0)/\($1)" }
    return "\(root)/Fuzz/\(name)/\(target.rawValue)"
  }

  private static func inputs(_ name: String, _ target: FuzzTarget) -> [String] {
    let folder = folder(name, target)
    let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
    return names.filter { !$0.hasPrefix(".") }.sorted().map { "\(folder)/\($0)" }
  }

  /// The file in which the child of `process` notes the input that it replays.
  private static func note(of process: pid_t) -> URL {
    FileManager.default.temporaryDirectory.appending(path: "grapevine-replay-\(process)")
  }

  @Test(.slow) func `no saved input crashes its fuzz target`() async throws {
    let note = Self.note(of: getpid())
    defer { try? FileManager.default.removeItem(at: note) }
    let result = await #expect(processExitsWith: .success) { try ReplayTests.replayAll() }
    let command = String(decoding: try Data(contentsOf: note), as: UTF8.self)
    #expect(result != nil, "\(command)")
  }

  private static func replayAll() throws {
    for target in FuzzTarget.allCases {
      for path in inputs("Corpus", target) + inputs("Crashes", target) {
        try Data("swift run fuzz \(target.rawValue) \(path)".utf8).write(to: note(of: getppid()))
        let bytes = try #require(FileManager.default.contents(atPath: path))
        target.run(Array(bytes))
      }
    }
  }

  @Test(arguments: FuzzTarget.allCases)
  func `every fuzz target has at least 20 corpus inputs`(target: FuzzTarget) {
    #expect(Self.inputs("Corpus", target).count >= 20)
  }

  @Test func `the saved crash inputs are present`() {
    #expect(!FuzzTarget.allCases.flatMap { Self.inputs("Crashes", $0) }.isEmpty)
  }
}
