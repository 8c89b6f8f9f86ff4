/// Decodes text files as UTF-8, handling byte-order marks and rejecting UTF-16.
package enum TextEncoding {
  /// The UTF-8 byte-order mark, which some editors put at the start of a file.
  package static let byteOrderMark: [UInt8] = [0xEF, 0xBB, 0xBF]

  /// Reads UTF-8, with or without a byte-order mark.
  ///
  /// - Throws: ``CommandError`` if the bytes are not UTF-8.
  package static func read(_ bytes: [UInt8]) throws -> String {
    guard !isUTF16(bytes) else {
      throw CommandError("it is UTF-16: it must be saved as UTF-8")
    }
    let content = bytes.starts(with: byteOrderMark) ? bytes[byteOrderMark.count...] : bytes[...]
    if let text = String(validating: content, as: UTF8.self) { return text }
    let lines = content.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    let line = lines.firstIndex { String(validating: $0, as: UTF8.self) == nil } ?? 0
    throw CommandError("line \(line + 1) is not UTF-8: it must be saved as UTF-8")
  }

  /// Returns whether the bytes start with a UTF-16 byte-order mark or a UTF-16 encoded ASCII
  /// character.
  package static func isUTF16(_ bytes: [UInt8]) -> Bool {
    let start = Array(bytes.prefix(2))
    return start == [0xFF, 0xFE] || start == [0xFE, 0xFF] || start.contains(0)
  }
}
