import TestSupport
import Glibc

/// Runs `promtool`, the metrics linter in Debian's `prometheus` package.
enum Promtool {
  /// Returns the linter's output followed by its exit status, so only `status 0` for a valid page.
  static func check(_ page: String) throws -> String {
    let words = ["sh", "-c", "promtool check metrics 2>&1; echo \"status $?\""]
    let process = try ChildProcess(words)
    defer { close(process.socket) }
    var rest = Array(page.utf8)[...]
    while !rest.isEmpty {
      let count = rest.withUnsafeBytes {
        send(process.socket, $0.baseAddress, $0.count, CInt(MSG_NOSIGNAL))
      }
      guard count > 0 else { throw SystemFailure(call: "send", code: errno) }
      rest = rest.dropFirst(count)
    }
    shutdown(process.socket, CInt(SHUT_WR))
    var output: [UInt8] = []
    var buffer = [UInt8](repeating: 0, count: 4_096)
    while true {
      let count = read(process.socket, &buffer, buffer.count)
      guard count > 0 else { return String(decoding: output, as: UTF8.self) }
      output += buffer[..<count]
    }
  }
}
