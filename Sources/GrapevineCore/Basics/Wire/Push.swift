/// The header of a push: a hop count, and the arc of members to forward the push to.
package struct PushHeader: Hashable, Sendable {
  package static let size = 17

  /// The number of hops so far, including the hop to the receiver; 1 if the origin sent the packet.
  package var hops: UInt8
  package var arc: Arc
  /// Whether the push stays in the receiver's zone; only a member with a zone gets such a push.
  package var isLocal: Bool

  private static var localFlag: UInt8 { 0x80 }

  package init(hops: UInt8, arc: Arc, isLocal: Bool = false) {
    self.hops = hops
    self.arc = arc
    self.isLocal = isLocal
  }

  /// Whether the push has taken the two hops that a flat one takes from another zone.
  var isForwardedFromAfar: Bool { isLocal && hops == 2 }

  package func write(to bytes: inout [UInt8]) {
    bytes.append(hops | (isLocal ? Self.localFlag : 0))
    bytes.appendFixed(arc.lower.rawValue, size: 8)
    bytes.appendFixed(arc.upper.rawValue, size: 8)
  }

  package static func read(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> PushHeader {
    let first = try reader.byte(bytes)
    let hops = first & ~localFlag
    guard hops > 0 else { throw .malformed }
    let lower = MemberKey(rawValue: try reader.fixed(bytes, size: 8))
    let upper = MemberKey(rawValue: try reader.fixed(bytes, size: 8))
    return PushHeader(hops: hops, arc: Arc(lower: lower, upper: upper), isLocal: first != hops)
  }

  /// Validates the sections of a push without storing anything; `start` must be past the header.
  package static func validate(
    _ bytes: Span<UInt8>,
    _ start: WireReader
  ) throws(MalformedDatagram) {
    var reader = start
    repeat { _ = try Section.read(bytes, &reader) } while !reader.isAtEnd
  }

  /// Reads the turn with which a validated push begins if it is shared.
  @inline(__always)
  static func readTurn(_ bytes: Span<UInt8>, _ reader: inout WireReader) -> UInt32? {
    var rest = reader
    guard rest.remaining > Signal.turnSectionSize, bytes[rest.offset + 11] == Section.Tag.turn,
      case .turn(let turn) = (try? Section.readValidated(bytes, &rest))?.signal
    else { return nil }
    reader = rest
    return turn
  }

  /// Returns the member and the version if the rest of a validated push is an offer.
  static func offer(_ bytes: Span<UInt8>, _ start: WireReader) -> (MemberKey, Version)? {
    var reader = start
    guard reader.remaining <= Section.overhead + Section.pointerSize,
      let section = try? Section.readValidated(bytes, &reader), reader.isAtEnd, section.isOffer
    else { return nil }
    return (section.key, section.state?.end ?? 0)
  }

  /// Returns whether a validated push carries only status changes, and so is rate limited.
  ///
  /// A push is exempt if it changes a member's entries, or introduces a member in its first
  /// incarnation.
  package static func isRateLimited(_ bytes: Span<UInt8>, _ start: WireReader) -> Bool {
    var reader = start
    while !reader.isAtEnd {
      guard let section = try? Section.readValidated(bytes, &reader) else { return true }
      if section.identity == nil {
        if section.state != nil { return false }
      } else if section.claim?.status.incarnation == 0 {
        return false
      }
    }
    return true
  }
}
