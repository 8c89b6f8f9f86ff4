import Glibc
public import Testing

let runsSlowTests = getenv("SLOW") != nil || getenv("FULL") != nil

extension Trait where Self == ConditionTrait {
  /// Runs only with `SLOW=1` or `FULL=1`.
  ///
  /// It is for a test that needs more than Swift, such as network namespaces or another program,
  /// that a busy machine can fail, or that computes for over half a second in a debug build.
  public static var slow: Self {
    .enabled("it needs SLOW=1") {
      if !runsSlowTests { _ = notice }
      return runsSlowTests
    }
  }
}

/// Printed once, however many tests are left out.
private let notice: Void = print(
  "Left out the tests that are slow or need more than Swift. To run them: SLOW=1 swift test"
)
