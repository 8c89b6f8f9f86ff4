/// Traps with `message` unless `condition` is true, which is how the fuzzer detects a failure.
///
/// Unlike `precondition`, it also prints the message in a release build.
@inline(__always)
func demand(
  _ condition: Bool,
  _ message: @autoclosure () -> String,
  file: StaticString = #file,
  line: UInt = #line
) {
  guard !condition else { return }
  fatalError(message(), file: file, line: line)
}
