import TestSupport
import Testing

/// The wall clock can jump in either direction, so it must never be used to measure time.
///
/// It provides only generations and timestamps.
@Suite(.computing) struct `The wall clock` {
  /// The APIs that read the wall clock or wait on it.
  private static let ways = [
    "CLOCK_REALTIME", "gettimeofday", "time(nil", "SystemClock", "WallClock.",
  ]

  @Test func `is read only for generations, the start of a map, and what people read`() {
    var places: [String] = []
    for file in SourceTree.swiftFiles(under: "Sources") {
      for line in file.codeLines {
        for way in Self.ways where Self.names(way, in: String(line)) {
          places.append("\(file.path): \(way)")
        }
      }
    }
    #expect(
      places.sorted() == [
        "Sources/Grapevine/Diagnostics/Logging/LogTime.swift: WallClock.",
        "Sources/Grapevine/Diagnostics/StatusPage/ChangeJournal.swift: WallClock.",
        "Sources/Grapevine/Diagnostics/StatusPage/ClusterView.swift: WallClock.",
        "Sources/Grapevine/Keys/Maps/MapDriver.swift: WallClock.",
        "Sources/Grapevine/Node.swift: WallClock.",
        "Sources/GrapevineCommand/Queries/ChangeFeed.swift: WallClock.",
        "Sources/GrapevineTransport/MonotonicClock.swift: CLOCK_REALTIME",
      ]
    )
  }

  /// Whether `line` contains `text` other than as the end of a longer identifier.
  private static func names(_ text: String, in line: String) -> Bool {
    line.ranges(of: text).contains { range in
      guard range.lowerBound > line.startIndex else { return true }
      let before = line[line.index(before: range.lowerBound)]
      return !(before.isLetter || before.isNumber || before == "_" || before == ".")
    }
  }
}
