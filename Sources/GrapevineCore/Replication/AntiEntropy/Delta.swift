/// The body of a delta packet: flags, followed by member sections up to the end of the packet.
package enum Delta {
  package struct Flags: OptionSet, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) {
      self.rawValue = rawValue
    }

    /// Marks the last packet of a burst; the receiver answers only this packet.
    package static let final = Flags(rawValue: 1)
    /// Some members didn't fit, so the receiver should ask again.
    package static let more = Flags(rawValue: 2)
    /// The missing updates don't fit in packets, so the receiver should open a stream.
    package static let stream = Flags(rawValue: 4)

    package static let known: Flags = [.final, .more, .stream]
  }

  /// Validates the format of a whole delta without storing anything.
  package static func validate(
    _ bytes: Span<UInt8>,
    _ start: WireReader
  ) throws(MalformedDatagram) {
    var reader = start
    let flags = Flags(rawValue: try reader.byte(bytes))
    guard flags.isSubset(of: .known) else { throw .malformed }
    while !reader.isAtEnd { _ = try Section.read(bytes, &reader) }
  }
}
