/// The identity of one instance of a member: its name and its generation.
///
/// Names compare by their UTF-8 bytes, so two encodings of é are two names.
public struct MemberID: Sendable {
  /// The member's name, 1 to 255 bytes of UTF-8.
  public let name: String
  /// The number of the instance, which increases when a member restarts under the same name.
  public let generation: UInt64

  /// Creates an identity; the length of the name is checked when a node starts.
  public init(name: String, generation: UInt64) {
    self.name = name
    self.generation = generation
  }
}

extension MemberID: Hashable {
  /// Whether the names' bytes and the generations are equal.
  public static func == (first: MemberID, second: MemberID) -> Bool {
    first.generation == second.generation && first.name.hasSameBytes(as: second.name)
  }

  /// Hashes the name's bytes and the generation.
  public func hash(into hasher: inout Hasher) {
    hasher.combine(generation)
    NameKey(name: name).hash(into: &hasher)
  }
}

extension MemberID: Comparable {
  /// Orders by the names' bytes, then by generation.
  public static func < (first: MemberID, second: MemberID) -> Bool {
    first.name.hasSameBytes(as: second.name)
      ? first.generation < second.generation
      : first.name.utf8.lexicographicallyPrecedes(second.name.utf8)
  }
}

extension MemberID: CustomStringConvertible {
  /// The identity as `name#generation`.
  public var description: String { "\(name)#\(generation)" }
}

extension MemberID: Codable {}

/// A dictionary key that compares names by their UTF-8 bytes.
package struct NameKey: Hashable, Sendable {
  package let name: String

  package init(name: String) {
    self.name = name
  }

  package static func == (first: NameKey, second: NameKey) -> Bool {
    first.name.hasSameBytes(as: second.name)
  }

  package func hash(into hasher: inout Hasher) {
    // The hasher takes a word as fast as a byte.
    var word: UInt64 = 1
    for byte in name.utf8 {
      word = word << 8 | UInt64(byte)
      if word >> 56 != 0 { hasher.combine(exchange(&word, with: 1)) }
    }
    hasher.combine(word)
  }
}

/// The first 16 bytes of a name, padded with zeros, which are enough to sort most names.
package struct NamePrefix: Comparable, Sendable {
  private var high: UInt64 = 0
  private var low: UInt64 = 0

  package init(_ name: String) {
    let text = name.utf8
    let bytes = text.span
    for index in 0..<min(bytes.count, 16) {
      let shifted = UInt64(bytes[index]) &<< UInt64(56 - index % 8 * 8)
      if index < 8 { high |= shifted } else { low |= shifted }
    }
  }

  package static func < (first: NamePrefix, second: NamePrefix) -> Bool {
    first.high == second.high ? first.low < second.low : first.high < second.high
  }
}

extension String {
  /// Returns whether both strings have the same UTF-8 bytes.
  ///
  /// This differs from `==`, which treats canonically equivalent strings as equal.
  package func hasSameBytes(as other: String) -> Bool {
    utf8.count == other.utf8.count && compareBytes(with: other) == 0
  }

  /// Returns a number below, at or above zero, as this string's bytes sort before the other's, with
  /// them or after them.
  package func compareBytes(with other: String) -> Int {
    let (first, second) = (utf8, other.utf8)
    let left = first.span
    let right = second.span
    for index in 0..<Swift.min(left.count, right.count) where left[index] != right[index] {
      return Int(left[index]) - Int(right[index])
    }
    return left.count - right.count
  }
}
