/// Text as people and their editors save it.
package enum SavedText {
  /// What some editors put before UTF-8.
  package static let mark: [UInt8] = [0xEF, 0xBB, 0xBF]

  /// Reads UTF-8, with or without a byte-order mark.
  ///
  /// - Throws: ``CommandError``, which says how it must be saved.
  package static func read(_ bytes: [UInt8]) throws -> String {
    guard !isUTF16(bytes) else {
      throw CommandError("it is UTF-16: it must be saved as UTF-8")
    }
    let content = bytes.starts(with: mark) ? bytes[mark.count...] : bytes[...]
    if let text = String(validating: content, as: UTF8.self) { return text }
    let lines = content.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    let line = lines.firstIndex { String(validating: $0, as: UTF8.self) == nil } ?? 0
    throw CommandError("line \(line + 1) is not UTF-8: it must be saved as UTF-8")
  }

  /// Whether the bytes begin as UTF-16 does, with its mark or with a letter of ASCII.
  package static func isUTF16(_ bytes: [UInt8]) -> Bool {
    let start = Array(bytes.prefix(2))
    return start == [0xFF, 0xFE] || start == [0xFE, 0xFF] || start.contains(0)
  }
}
