import GrapevineCore
import GrapevineTransport

// Logs socket failures and recoveries.
extension NodeHub {
  func socketFailed(_ socket: String, _ error: SystemError, retryError: SystemError?) {
    let nextStep = retryError.map { "tried again every second (\($0))" } ?? "opened again"
    log.report(
      .init(.socket, socket),
      .lasting,
      .error,
      "a socket failed",
      ["socket": socket, "error": "\(error)", "next": nextStep]
    )
    if retryError == nil { log.problems.end(.init(.socket, socket)) }
  }

  func descriptorsRanOut() {
    log.report(
      .init(.socket, "descriptors"),
      .recurring,
      .warning,
      "the process has no free file descriptor for a connection",
      ["fix": "raise its limit (ulimit -n, LimitNOFILE), or look for a leak"]
    )
  }

  func socketRecovered(_ socket: String) {
    log.problems.end(.init(.socket, socket))
    log.write(.info, "a socket works again", ["socket": socket])
  }
}
