/// A peer name that is compared and hashed by its UTF-8 bytes.
struct PeerName: Hashable, Sendable {
  private let bytes: [UInt8]

  init(_ name: String) {
    bytes = Array(name.utf8)
  }
}
