import GrapevineCore
import GrapevineSimulation

/// A use of a packet that has limits of its own, as the packet's bytes show it.
enum PacketRole: Int, CaseIterable {
  case pull
  /// A delta that begins with a piece of a large entry.
  case piece
  case hint
  /// A push that may go straight to every member: a shared one, or one with an exit mark.
  case sharedPush
  /// The first hop of a push about statuses or new members.
  case statusPush

  init?(_ packet: [UInt8]) {
    let bytes = packet.span
    var reader = WireReader(min(PacketHeader.size, packet.count)..<packet.count)
    switch packet.kind {
    case .digest:
      guard case .wanted = (try? DigestRange.read(bytes, &reader))?.body,
        (try? DigestEntry.read(bytes, &reader))?.key == .lowest
      else { return nil }
      self = .pull
    case .delta:
      _ = try? reader.byte(bytes)
      guard case .piece = (try? Section.readValidated(bytes, &reader))?.signal else { return nil }
      self = .piece
    case .push:
      guard let header = try? PushHeader.read(bytes, &reader),
        let section = try? Section.readValidated(bytes, &reader)
      else { return nil }
      switch section.signal {
      case .hints: self = .hint
      case .turn: self = .sharedPush
      case nil where section.claim != nil && header.hops == 1:
        self = .statusPush
        while header.arc.lower == header.arc.upper, !reader.isAtEnd,
          let next = try? Section.readValidated(bytes, &reader)
        {
          if next.exit != nil { self = .sharedPush }
        }
      default: return nil
      }
    default: return nil
    }
  }
}
