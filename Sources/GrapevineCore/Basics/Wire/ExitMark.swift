/// An observer's report that a suspected member's liveness connection was closed gracefully.
///
/// The mark is sent only in pushes, and is not part of the member's status.
package struct ExitMark: Sendable, Hashable {
  package var incarnation: UInt64
  package var observer: MemberKey
  /// Whether the observer has also found the member's port closed, and its ping unanswered.
  package var isChecked: Bool

  /// The maximum size of a section that contains only an exit mark, in bytes.
  static let sectionSize = Section.overhead + 10 + 8 + 4

  package init(incarnation: UInt64, observer: MemberKey, isChecked: Bool = false) {
    self.incarnation = incarnation
    self.observer = observer
    self.isChecked = isChecked
  }

  /// Writes the fields, with their tags.
  package func write(to bytes: inout [UInt8]) {
    let field = Section.begin(tag: Section.Tag.exit, in: &bytes)
    bytes.appendVarint(incarnation)
    bytes.appendFixed(observer.rawValue, size: 8)
    Section.end(field, in: &bytes)
    guard isChecked else { return }
    Section.end(Section.begin(tag: Section.Tag.checked, in: &bytes), in: &bytes)
  }

  static func read(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> ExitMark {
    let incarnation = try reader.varint(bytes)
    let observer = MemberKey(rawValue: try reader.fixed(bytes, size: 8))
    guard reader.isAtEnd else { throw .malformed }
    return ExitMark(incarnation: incarnation, observer: observer)
  }
}
