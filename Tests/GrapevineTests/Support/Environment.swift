import Glibc

/// The environment variables of a test run.
enum Environment {
  /// Whether `FULL=1` selects the durations that the default settings are designed for.
  static var isFull: Bool { getenv("FULL") != nil }

  static func value(of name: String) -> String? { getenv(name).map { String(cString: $0) } }
}

/// Prints a figure that a test measured, if `VERBOSE` is set.
func report(_ figure: String) {
  if Environment.value(of: "VERBOSE") != nil { print(figure) }
}
