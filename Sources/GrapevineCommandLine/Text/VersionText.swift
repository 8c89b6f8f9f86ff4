internal import GrapevineCore

/// The output of `--version`.
package enum VersionText {
  package static var text: String {
    "Grapevine \(Release.version), wire format \(PacketHeader.version)"
  }
}
