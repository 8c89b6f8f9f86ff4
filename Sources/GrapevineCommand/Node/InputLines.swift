internal import GrapevineCommandLine

/// Cuts standard input into lines, which end with LF, CR or both.
struct InputLines: Sendable {
  /// The most bytes of a line: a value of the largest size, each byte written as `\xHH`.
  static let limit = 1 << 22

  /// A line without its end, or why there is none.
  enum Line: Sendable, Equatable {
    case whole([UInt8])
    case tooLong
    /// The lines are UTF-16, and none of them can be read.
    case utf16
  }

  private var rest: [UInt8] = []
  private var isSkipping = false
  private var isFirst = true
  private var isUTF16 = false

  /// The lines that end within `bytes`.
  mutating func take(_ bytes: ArraySlice<UInt8>) -> [Line] {
    var lines: [Line] = []
    var bytes = bytes
    while let end = bytes.firstIndex(where: "\r\n".utf8.contains) {
      rest += bytes[..<end]
      bytes = bytes[(end + 1)...]
      lines += finish().map { [$0] } ?? []
    }
    if rest.count + bytes.count <= Self.limit {
      rest += bytes
    } else {
      rest = []
      isSkipping = true
    }
    return lines
  }

  /// The line that the end of the input ends; nil if nothing stands on it.
  mutating func finish() -> Line? {
    defer {
      rest = []
      isSkipping = false
      isFirst = false
    }
    guard !isUTF16 else { return nil }
    if isSkipping || rest.count > Self.limit { return .tooLong }
    // A file can be standard input.
    if isFirst, SavedText.isUTF16(rest) {
      isUTF16 = true
      return .utf16
    }
    if isFirst, rest.starts(with: SavedText.mark) { rest.removeFirst(SavedText.mark.count) }
    return rest.isEmpty ? nil : .whole(rest)
  }
}
