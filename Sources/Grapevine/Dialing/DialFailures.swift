import GrapevineCore
import GrapevineTransport

/// Logs why a dialer fails, once for each address and reason although the node keeps trying.
final class DialFailures: Sendable {
  /// The most addresses whose last failure is remembered.
  private static let addressLimit = 1_024
  /// The most characters of a reason, which a peer may have written.
  private static let reasonLengthLimit = 300

  private let log: NodeLog
  private let reasons = Locked<[Endpoint: String]>([:])

  init(log: NodeLog) {
    self.log = log
  }

  func report(_ error: any Error, at address: Endpoint) {
    let reason = String("\(error)".unicodeScalars.prefix(Self.reasonLengthLimit))
    let last = reasons.withLock { reasons in
      if reasons.count >= Self.addressLimit, reasons[address] == nil { reasons = [:] }
      return reasons.updateValue(reason, forKey: address)
    }
    guard reason != last else { return }
    log.write(.warning, "could not open a stream", ["address": "\(address)", "reason": reason])
  }

  func forget(_ address: Endpoint) {
    reasons.withLock { $0[address] = nil }
  }
}
