/// A member's answer to a checkup: its settings, the tests of its paths, and its problems.
package struct MemberReport: Sendable, Hashable {
  /// The test of the path to one peer.
  package struct Path: Sendable, Hashable {
    package let peer: MemberKey
    package var pingCount: Int = 0
    package var ackCount: Int = 0
    package var carriesLargePackets: Bool = false
    package var carriesStreams: Bool = false

    package init(to peer: MemberKey) { self.peer = peer }
  }

  package var release: String = Release.version
  package var intervalMilliseconds: UInt64 = 0
  package var usesOnlyStreams: Bool = false
  /// Whether the process has just been paused, which spoils the tests of all its paths.
  package var wasPaused: Bool = false
  /// The member's zone; empty if it has none.
  package var zone: String = ""
  /// The member's ``MemberSealing/text``; empty if it has no keys.
  package var sealing: String = ""
  package var paths: [Path] = []
  package var problems: [Problem] = []
  /// The number of problems that didn't fit.
  package var omittedCount: Int = 0
  /// Some members that have expired after they fell silent.
  package var missingNames: [String] = []

  /// The most characters of a problem's subject, cause or cure.
  package static var textLimit: Int { 300 }
  package static var pathLimit: Int { 16 }
  package static var missingLimit: Int { 8 }

  package init() {}

  /// The encoded report, with as many problems as the pages can hold.
  package var bytes: [UInt8] {
    var bytes: [UInt8] = [(usesOnlyStreams ? 1 : 0) | (wasPaused ? 2 : 0)]
    var missing: [UInt8] = []
    if !missingNames.isEmpty {
      bytes[0] |= 4
      missing.appendVarint(UInt64(missingNames.count))
      for name in missingNames { missing.appendText(name) }
    }
    bytes.appendVarint(intervalMilliseconds)
    for text in [release, zone, sealing] { bytes.appendText(text) }
    bytes.appendVarint(UInt64(paths.count))
    for path in paths {
      bytes.appendFixed(path.peer.rawValue, size: 8)
      bytes += [UInt8(clamping: path.pingCount), UInt8(clamping: path.ackCount)]
      bytes.append((path.carriesLargePackets ? 1 : 0) | (path.carriesStreams ? 2 : 0))
    }
    var (list, count): ([UInt8], Int) = ([], 0)
    let room =
      ReportPage.countLimit * ReportPage.sizeLimit - bytes.count - missing.count - 2
      * varintSize(.max)
    for problem in problems {
      var item: [UInt8] = []
      for text in [problem.kind.rawValue, problem.subject, problem.cause, problem.cure] {
        item.appendText(text.shortened(to: Self.textLimit))
      }
      item.appendVarint(TimeAmount(problem.duration) / .seconds(1))
      guard list.count + item.count <= room else { break }
      (list, count) = (list + item, count + 1)
    }
    bytes.appendVarint(UInt64(omittedCount + problems.count - count))
    bytes.appendVarint(UInt64(count))
    return bytes + list + missing
  }

  /// Decodes a report, and ignores the flags and bytes that a later release may add.
  package init(_ bytes: Span<UInt8>) throws(MalformedDatagram) {
    var reader = WireReader(0..<bytes.count)
    let flags = try reader.byte(bytes)
    (usesOnlyStreams, wasPaused) = (flags & 1 != 0, flags & 2 != 0)
    intervalMilliseconds = try reader.varint(bytes)
    release = try reader.text(bytes, limit: Echo.releaseLimit)
    (zone, sealing) = try (reader.text(bytes), reader.text(bytes))
    for _ in 0..<(try reader.count(bytes, limit: Self.pathLimit)) {
      var path = Path(to: MemberKey(rawValue: try reader.fixed(bytes, size: 8)))
      path.pingCount = Int(try reader.byte(bytes))
      path.ackCount = min(path.pingCount, Int(try reader.byte(bytes)))
      let flags = try reader.byte(bytes)
      (path.carriesLargePackets, path.carriesStreams) = (flags & 1 != 0, flags & 2 != 0)
      paths.append(path)
    }
    omittedCount = try reader.count(bytes, limit: Int(Int32.max))
    for _ in 0..<(try reader.count(bytes, limit: bytes.count)) {
      let (kind, subject) = try (Problem.Kind(rawValue: reader.text(bytes)), reader.text(bytes))
      var problem = try Problem(kind, subject, cause: reader.text(bytes), cure: reader.text(bytes))
      problem.duration = .seconds(try reader.count(bytes, limit: Int(Int32.max)))
      problems.append(problem)
    }
    guard flags & 4 != 0 else { return }
    for _ in 0..<(try reader.count(bytes, limit: Self.missingLimit)) {
      missingNames.append(try reader.text(bytes))
    }
  }
}
