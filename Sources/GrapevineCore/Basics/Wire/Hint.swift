/// The version of a member's state that the sender holds; see ``Hints``.
package struct Hint: Sendable, Hashable {
  package let key: MemberKey
  package let version: Version

  /// The maximum size of an encoded hint, in bytes.
  static var sizeLimit: Int { 8 + 10 }

  package init(key: MemberKey, version: Version) {
    self.key = key
    self.version = version
  }

  /// Returns a section with the first hint as its pointer, and the others in a signal.
  package static func section(naming hints: [Hint]) -> [UInt8] {
    guard let first = hints.first else { return [] }
    var (content, bytes): ([UInt8], [UInt8]) = ([], [])
    content.reserveCapacity((hints.count - 1) * sizeLimit)
    for hint in hints.dropFirst() {
      content.appendFixed(hint.key.rawValue, size: 8)
      content.appendVarint(hint.version)
    }
    bytes.reserveCapacity(Section.overhead + Section.pointerSize + content.count)
    Signal.hints(content.indices)
      .writeSection(of: first.key, pointingTo: first.version, from: content, to: &bytes)
    return bytes
  }

  static func read(_ bytes: Span<UInt8>, _ reader: inout WireReader) throws(MalformedDatagram)
    -> Hint
  {
    let key = MemberKey(rawValue: try reader.fixed(bytes, size: 8))
    return Hint(key: key, version: try reader.varint(bytes))
  }
}
