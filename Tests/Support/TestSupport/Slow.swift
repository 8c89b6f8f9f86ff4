import Glibc
public import Testing

let runsSlowTests = getenv("SLOW") != nil || getenv("FULL") != nil

private let slowReason: Comment = "it needs SLOW=1"

/// Whether the current test is a slow one: it is in a folder `Slow`, or has the trait `.slow`.
package var isInSlowTest: Bool {
  guard let test = Test.current else { return false }
  #if compiler(>=6.3)
    let path = test.sourceLocation.filePath
  #else
    let path = test.sourceLocation._filePath
  #endif
  let folders = path.split(separator: "/").reversed().prefix { $0 != "Tests" }
  return folders.contains("Slow") || test.comments.contains(slowReason)
}

extension Trait where Self == ConditionTrait {
  /// Runs only with `SLOW=1` or `FULL=1`.
  ///
  /// Use it for a test that needs more than Swift (such as network namespaces or another program),
  /// can fail on a busy machine, or computes for over half a second in a debug build. If all
  /// tests of a suite need it, move the suite to its target's folder `Slow` instead.
  public static var slow: Self {
    .enabled(slowReason) {
      if !runsSlowTests { _ = notice }
      return runsSlowTests
    }
  }
}

/// Printed once, however many tests are skipped.
private let notice: Void = print(
  "Left out the tests that are slow or need more than Swift. To run them: SLOW=1 swift test"
)
