import GrapevineHashing

/// A key's position in the 64-bit hash space that is divided among the peers.
///
/// The position is the XXH64 hash, with seed 0, of a string or of bytes. It is the same on every
/// machine, and matches ckit's `shard.Key`.
public struct ShardKey: Hashable, Sendable, Codable {
  /// The position, 0 to 2⁶⁴−1.
  public let rawValue: UInt64

  /// Creates a key from a position that is already known.
  public init(rawValue: UInt64) {
    self.rawValue = rawValue
  }

  /// Creates a key by hashing the UTF-8 bytes of `string`.
  ///
  /// - Complexity: O(number of bytes).
  public init(_ string: String) {
    rawValue = XXH64.hash(string.utf8)
  }

  /// Creates a key by hashing `bytes`.
  ///
  /// - Complexity: O(number of bytes).
  public init(bytes: some Sequence<UInt8>) {
    rawValue = XXH64.hash(bytes)
  }
}

extension ShardKey: Comparable {
  /// Whether the first position is lower.
  public static func < (first: ShardKey, second: ShardKey) -> Bool {
    first.rawValue < second.rawValue
  }
}

extension ShardKey: CustomStringConvertible {
  /// The position as 16 hexadecimal digits.
  public var description: String {
    let digits = String(rawValue, radix: 16)
    return String(repeating: "0", count: 16 - digits.count) + digits
  }
}
