import GrapevineHashing

/// A part of a section that is larger than a packet.
package struct Piece: Sendable, Hashable {
  /// The XXH64 of the whole section, which identifies its pieces and checks their assembly.
  package var hash: UInt64
  package var totalSize: Int
  package var offset: Int
  package var content: Range<Int>

  package init(hash: UInt64, totalSize: Int, offset: Int, content: Range<Int>) {
    self.hash = hash
    self.totalSize = totalSize
    self.offset = offset
    self.content = content
  }

  /// The largest entry that is pushed or pulled at once; its section must stay below 64 KiB.
  package static let entrySizeLimit: Int = 65_000
  /// The maximum size of a piece's section without the content: header, pointer and piece field.
  static let overhead: Int = Section.overhead + 12 + Section.pointerSize

  /// Whether the sizes take four bytes instead of two, which only a ``Parcel`` needs.
  var isLong: Bool { totalSize > UInt16.max }

  /// Returns the content that a piece's section of `size` bytes has room for.
  func room(within size: Int) -> Int { size - Self.overhead - (isLong ? 4 : 0) }

  /// Cuts a section into sections of at most `size` bytes, each of which points to `version`.
  static func cut(_ section: [UInt8], of key: MemberKey, at version: Version, size: Int)
    -> [[UInt8]]
  {
    Piece(hash: XXH64.hash(section), totalSize: section.count, offset: 0, content: section.indices)
      .cut(from: section, of: key, at: version, size: size)
  }

  /// Cuts this piece into smaller ones; its content is taken from `source`.
  func cut(from source: [UInt8], of key: MemberKey, at version: Version, size: Int) -> [[UInt8]] {
    stride(from: 0, to: content.count, by: room(within: size)).map { start in
      let part = content.dropFirst(start).prefix(room(within: size))
      let piece = Piece(hash: hash, totalSize: totalSize, offset: offset + start, content: part)
      var bytes: [UInt8] = []
      Signal.piece(piece).writeSection(of: key, pointingTo: version, from: source, to: &bytes)
      return bytes
    }
  }

  static func read(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader,
    isLong: Bool
  ) throws(MalformedDatagram) -> Piece {
    let hash = try reader.fixed(bytes, size: 8)
    let totalSize = Int(try reader.fixed(bytes, size: isLong ? 4 : 2))
    let offset = Int(try reader.fixed(bytes, size: isLong ? 4 : 2))
    let content = try reader.skip(reader.remaining)
    guard !content.isEmpty, offset + content.count <= totalSize, isLong == (totalSize > UInt16.max)
    else { throw .malformed }
    return Piece(hash: hash, totalSize: totalSize, offset: offset, content: content)
  }
}
