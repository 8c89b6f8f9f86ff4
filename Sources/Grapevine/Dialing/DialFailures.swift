package import GrapevineCore

/// Remembers why dials failed, so that a reason is logged once although the node keeps trying.
package struct DialFailures: Sendable {
  /// The most addresses whose last failure is remembered.
  private static let addressLimit = 1_024
  /// The most characters of a reason, which a peer may have written.
  private static let reasonLengthLimit = 300

  private var reasons: [Endpoint: String] = [:]

  package init() {}

  /// Returns the reason to log; nil if the last dial to `address` failed for the same one.
  package mutating func record(_ error: any Error, at address: Endpoint) -> String? {
    let reason = String("\(error)".unicodeScalars.prefix(Self.reasonLengthLimit))
    if reasons.count >= Self.addressLimit, reasons[address] == nil { reasons = [:] }
    return reasons.updateValue(reason, forKey: address) == reason ? nil : reason
  }

  mutating func forget(_ address: Endpoint) {
    reasons[address] = nil
  }
}
