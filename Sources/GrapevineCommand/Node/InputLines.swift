/// Splits standard input into lines that end with LF, CR or CRLF.
struct InputLines: Sendable {
  /// The maximum line length in bytes.
  ///
  /// This fits the largest value, even if each byte is written as `\xHH`.
  static let limit = 1 << 22

  /// A line without its terminator, or the reason why it was rejected.
  enum Line: Sendable, Equatable {
    case complete([UInt8])
    case tooLong
  }

  private var partialLine: [UInt8] = []
  private var isSkipping = false

  /// Consumes `bytes` and returns the lines that they complete.
  mutating func consume(_ bytes: ArraySlice<UInt8>) -> [Line] {
    var lines: [Line] = []
    var bytes = bytes
    while let end = bytes.firstIndex(where: "\r\n".utf8.contains) {
      partialLine += bytes[..<end]
      bytes = bytes[(end + 1)...]
      lines += finish().map { [$0] } ?? []
    }
    if partialLine.count + bytes.count <= Self.limit {
      partialLine += bytes
    } else {
      partialLine = []
      isSkipping = true
    }
    return lines
  }

  /// Ends the current line and returns it; nil if it is empty.
  mutating func finish() -> Line? {
    defer { (partialLine, isSkipping) = ([], false) }
    if isSkipping || partialLine.count > Self.limit { return .tooLong }
    return partialLine.isEmpty ? nil : .complete(partialLine)
  }
}
