internal import GrapevineCore

/// What `--version` prints.
package enum VersionText {
  /// The version of the library, as the first heading of CHANGELOG.md has it.
  static let version = "0.3.0-dev"

  package static var text: String {
    "Grapevine \(version), wire format \(PacketHeader.version)"
  }
}
