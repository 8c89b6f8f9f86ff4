internal import Glibc
internal import GrapevineCommandLine

/// Where the answers to a query go.
struct QueryOutput {
  let isTerminal: Bool
  let write: ([UInt8]) throws -> Void
  /// Waits until it is time to ask again.
  let pause: () throws -> Void
  var warn: (String) -> Void = { StandardError.write("grapevine: warning: \($0)\n") }

  /// Nobody reads any more.
  struct Closed: Error {}

  static var standard: QueryOutput {
    QueryOutput(isTerminal: isatty(STDOUT_FILENO) == 1) {
      guard try StandardOutput.write(all: $0) else { throw Closed() }
    } pause: {
      // No event is asked for: what comes unasked is that nobody reads any more.
      var file = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
      if poll(&file, 1, 250) > 0 { throw Closed() }
    }
  }

  func write(lines: [String]) throws { try write(lines.flatMap { "\($0)\n".utf8 }) }
}
