/// A request for a member's software version; its padding tests the path's MTU.
///
/// The reply has the same form, and is as long as the request.
package struct Echo: Sendable, Hashable {
  package var release: String
  package var padding: [UInt8]

  /// The most bytes of a software version.
  package static var releaseLimit: Int { 32 }

  /// Creates the echo for a packet of `packetSize` bytes, or else for the shortest packet.
  package init(packetSize: Int = 0) {
    (release, padding) = (Release.version, [])
    padding = Array(repeating: 0, count: max(0, packetSize - self.packetSize))
  }

  var packetSize: Int { PacketHeader.size + 6 + release.utf8.count + padding.count }

  func write(to bytes: inout [UInt8]) {
    bytes.appendText(release)
    bytes += padding
  }

  static func read(_ bytes: Span<UInt8>, _ reader: inout WireReader) throws(MalformedDatagram)
    -> Echo
  {
    var echo = Echo()
    echo.release = try reader.text(bytes, limit: releaseLimit)
    echo.padding = copy(bytes, try reader.skip(reader.remaining))
    return echo
  }
}

/// A part of an encoded ``MemberReport``, small enough for a path with a wrong MTU.
package struct ReportPage: Sendable, Hashable {
  /// Counts the member's reports, so that pages of two reports are never joined.
  package var edition: UInt8
  package var index: UInt8
  /// The number of pages; zero while the member is still testing its paths.
  package var count: UInt8
  package var content: [UInt8]

  package static var sizeLimit: Int { 400 }
  package static var countLimit: Int { 16 }

  func write(to bytes: inout [UInt8]) { bytes += [edition, index, count] + content }

  static func read(_ bytes: Span<UInt8>, _ reader: inout WireReader) throws(MalformedDatagram)
    -> ReportPage
  {
    let (edition, index, count) = try (reader.byte(bytes), reader.byte(bytes), reader.byte(bytes))
    guard count <= countLimit, reader.remaining <= sizeLimit else { throw .malformed }
    let content = copy(bytes, try reader.skip(reader.remaining))
    return ReportPage(edition: edition, index: index, count: count, content: content)
  }
}
