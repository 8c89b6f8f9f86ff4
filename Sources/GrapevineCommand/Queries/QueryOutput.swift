internal import Glibc
internal import GrapevineCommandLine

/// The destination of a query's output.
struct QueryOutput {
  let isTerminal: Bool
  let write: ([UInt8]) throws -> Void
  /// Waits until the next poll is due.
  let waitForNextPoll: () throws -> Void
  var warn: (String) -> Void = Diagnostics.warn

  /// Thrown when the reader has closed the output.
  struct Closed: Error {}

  static var standard: QueryOutput {
    QueryOutput(isTerminal: isatty(STDOUT_FILENO) == 1) {
      guard try StandardOutput.write(all: $0) else { throw Closed() }
    } waitForNextPoll: {
      if File.wait(on: STDOUT_FILENO, atMost: .milliseconds(250)) { throw Closed() }
    }
  }

  func write(lines: [String]) throws { try write(lines.flatMap { "\($0)\n".utf8 }) }
}
