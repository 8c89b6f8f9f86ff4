import GrapevineTransport

// Logs socket failures and recoveries.
extension NodeHub {
  func socketFailed(_ socket: String, _ error: SystemError, obstacle: SystemError?) {
    let next = obstacle.map { "tried again every second (\($0))" } ?? "opened again"
    log.write(.error, "a socket failed", ["socket": socket, "error": "\(error)", "next": next])
  }

  func socketRecovered(_ socket: String) {
    log.write(.info, "a socket works again", ["socket": socket])
  }
}
