import TestSupport
import FoundationEssentials
import FuzzTargets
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

  /// Replays all inputs in one child process.
  ///
  /// If that process crashes, each input is replayed in its own process to find the cause.
  @Test(.slow, arguments: FuzzTarget.allCases)
  func `no saved input crashes its fuzz target`(target: FuzzTarget) async {
    let paths = Self.inputs("Corpus", target) + Self.inputs("Crashes", target)
    guard await !Self.areHarmless(paths, target.rawValue) else { return }
    for path in paths where await !Self.areHarmless([path], target.rawValue) {
      Issue.record("swift run fuzz \(target.rawValue) \(path)")
    }
  }

  /// Replays the inputs in a child process, and returns whether it exited successfully.
  private static func areHarmless(_ paths: [String], _ name: String) async -> Bool {
    let result = await #expect(processExitsWith: .success) {
      [paths = paths as [String], name = name as String] in
      let target = try #require(FuzzTarget(rawValue: name))
      for path in paths {
        let bytes = try #require(FileManager.default.contents(atPath: path))
        target.run(Array(bytes))
      }
    }
    return result != nil
  }

  @Test(arguments: FuzzTarget.allCases)
  func `every fuzz target has at least 20 corpus inputs`(target: FuzzTarget) {
    #expect(Self.inputs("Corpus", target).count >= 20)
  }

  @Test func `the saved crash inputs are present`() {
    #expect(!FuzzTarget.allCases.flatMap { Self.inputs("Crashes", $0) }.isEmpty)
  }
}
