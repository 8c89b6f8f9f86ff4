/// The rule for a zone's name, which admits every non-empty value of a Kubernetes label.
package enum ZoneName {
  package static let sizeLimit: Int = 63
  package static let rule: String = "1 to \(sizeLimit) ASCII letters, digits, “-”, “_” or “.”"

  package static func isValid(_ name: some Collection<UInt8>) -> Bool {
    1...sizeLimit ~= name.count
      && name.allSatisfy { byte in
        switch Unicode.Scalar(byte) {
        case "a"..."z", "A"..."Z", "0"..."9", "-", "_", ".": true
        default: false
        }
      }
  }
}
