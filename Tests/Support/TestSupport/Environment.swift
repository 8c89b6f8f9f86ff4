import Glibc

/// The environment variables of a test run: `CASES` and `SEED`, in decimal or as `0x…`, and
/// `VERBOSE`.
package enum Environment {
  /// Whether passing tests print their measurements.
  package static var isVerbose: Bool { getenv("VERBOSE") != nil }

  /// Prints a test's measurement if ``isVerbose`` is true.
  package static func report(_ figure: String) {
    if isVerbose { print(figure) }
  }

  /// Whether to shorten long tests, as slow debug builds do.
  package static var isBrief: Bool {
    #if DEBUG
      true
    #else
      false
    #endif
  }

  /// Returns the number of cases to run: `CASES` if set, otherwise `usual`, or a tenth of it in a
  /// debug build.
  package static func caseCount(usual: Int) -> Int {
    number(named: "CASES").map { Int($0) } ?? (isBrief ? usual / 10 : usual)
  }

  /// The seed of the first case; later cases use consecutive seeds.
  package static var firstSeed: UInt64 { number(named: "SEED") ?? 1 }

  /// Returns the command that reruns only case `index` of the tests that match `filter`.
  package static func replay(case index: Int, filter: String) -> String {
    let seed = String(firstSeed &+ UInt64(index), radix: 16)
    return "SLOW=1 SEED=0x\(seed) CASES=1 swift test --filter \(filter)"
  }

  private static func number(named name: String) -> UInt64? {
    guard let text = getenv(name) else { return nil }
    let value = String(cString: text)
    return value.hasPrefix("0x") ? UInt64(value.dropFirst(2), radix: 16) : UInt64(value)
  }
}
