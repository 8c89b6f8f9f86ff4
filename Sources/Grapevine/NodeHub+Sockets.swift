import GrapevineTransport

// Logs socket failures and recoveries.
extension NodeHub {
  func socketFailed(_ socket: String, _ error: SystemError, retryError: SystemError?) {
    let nextStep = retryError.map { "tried again every second (\($0))" } ?? "opened again"
    log.write(.error, "a socket failed", ["socket": socket, "error": "\(error)", "next": nextStep])
  }

  func socketRecovered(_ socket: String) {
    log.write(.info, "a socket works again", ["socket": socket])
  }
}
