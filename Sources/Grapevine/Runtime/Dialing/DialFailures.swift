package import GrapevineCore

/// Deduplicates dial errors, so that each reason is logged once although the node keeps retrying.
package struct DialFailures: Sendable {
  /// The maximum number of addresses whose last failure is remembered.
  private static let addressLimit = 1_024
  /// The maximum length of a reason in characters, since the text may come from a peer.
  private static let reasonLengthLimit = 300

  private var reasons: [Endpoint: String] = [:]

  package init() {}

  /// Returns the reason to log; nil if the last dial to `address` failed for the same reason.
  package mutating func record(_ error: any Error, at address: Endpoint) -> String? {
    let reason = String("\(error)".unicodeScalars.prefix(Self.reasonLengthLimit))
    if reasons.count >= Self.addressLimit, reasons[address] == nil { reasons = [:] }
    return reasons.updateValue(reason, forKey: address) == reason ? nil : reason
  }

  mutating func forget(_ address: Endpoint) {
    reasons[address] = nil
  }
}
