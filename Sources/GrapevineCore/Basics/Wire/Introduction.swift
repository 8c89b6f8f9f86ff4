/// A field of a hello, a ping or an ack, by which its receiver tells whether the sender belongs.
package struct Introduction: Sendable, Hashable {
  package struct Flags: OptionSet, Sendable, Hashable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// The sender knows the receiver, or was told to join it.
    package static var vouches: Flags { Flags(rawValue: 1) }
    /// The receiver's address is one of the sender's seeds.
    package static var listsReceiver: Flags { Flags(rawValue: 2) }
    /// The sender has never had a member at that seed.
    package static var awaitsReceiver: Flags { Flags(rawValue: 4) }
    /// The address is one of several from a look-up, which may be outdated.
    package static var isLookedUp: Flags { Flags(rawValue: 8) }
  }

  package var flags: Flags = []
  /// The ID of the sender's cluster; nil until it has met a peer.
  package var cluster: UInt64?
  /// What the sender remembers of the last member at the receiver's address; 0 for nothing.
  ///
  /// For a seed this is the hash of its seeds, and for any other address the hash of its name.
  package var predecessor: UInt32 = 0
  package var seeds: SeedSample = SeedSample([])

  package init(flags: Flags = []) { self.flags = flags }

  /// Whether the sender looks for its cluster at the receiver's address.
  var isSearching: Bool { !flags.isDisjoint(with: [.vouches, .awaitsReceiver]) }

  /// Writes the field, with its tag.
  package func write(to bytes: inout [UInt8]) {
    let field = Section.begin(tag: Section.Tag.introduction, in: &bytes)
    bytes.append(flags.rawValue)
    bytes.appendFixed(cluster ?? 0, size: 8)
    bytes.appendFixed(UInt64(predecessor), size: 4)
    bytes.append(UInt8(seeds.hashes.count))
    for hash in seeds.hashes { bytes.appendFixed(UInt64(hash), size: 4) }
    Section.end(field, in: &bytes)
  }

  /// Reads the field from the section at `start`; nil if that has none.
  package static func find(
    _ bytes: Span<UInt8>,
    inSectionAt start: WireReader
  ) throws(MalformedDatagram) -> Introduction? {
    var reader = start
    _ = try reader.skip(8)
    var fields = WireReader(try reader.skip(Int(try reader.fixed(bytes, size: 3))))
    while !fields.isAtEnd {
      let tag = try fields.byte(bytes)
      var field = WireReader(try fields.skip(Int(try fields.fixed(bytes, size: 3))))
      if tag == Section.Tag.introduction { return try Introduction(bytes, &field) }
    }
    return nil
  }

  private init(_ bytes: Span<UInt8>, _ field: inout WireReader) throws(MalformedDatagram) {
    flags = Flags(rawValue: try field.byte(bytes))
    let id = try field.fixed(bytes, size: 8)
    cluster = id == 0 ? nil : id
    predecessor = UInt32(try field.fixed(bytes, size: 4))
    var hashes: [UInt32] = []
    for _ in 0..<(try field.count(bytes, limit: SeedSample.limit)) {
      hashes.append(UInt32(try field.fixed(bytes, size: 4)))
    }
    seeds = SeedSample(hashes: hashes)
  }
}
