internal import GrapevineCore

/// The output of `--version`.
package enum VersionText {
  /// The library version, which must match the first heading of CHANGELOG.md.
  static let version = "0.6.0-dev"

  package static var text: String {
    "Grapevine \(version), wire format \(PacketHeader.version)"
  }
}
