/// The ID of an encryption key: 4 bytes that reveal nothing about the key.
public struct SealingKeyID: RawRepresentable, Hashable, Sendable {
  /// The ID as a number.
  public let rawValue: UInt32

  /// Creates the ID with this number.
  public init(rawValue: UInt32) {
    self.rawValue = rawValue
  }
}

extension SealingKeyID: Comparable {
  /// Whether the first ID is lower.
  public static func < (first: SealingKeyID, second: SealingKeyID) -> Bool {
    first.rawValue < second.rawValue
  }
}

extension SealingKeyID: LosslessStringConvertible {
  /// Parses eight lowercase hexadecimal digits; returns nil for anything else.
  public init?(_ text: String) {
    guard text.utf8.count == 8, text.utf8.allSatisfy(Self.isDigit),
      let number = UInt32(text, radix: 16)
    else { return nil }
    rawValue = number
  }

  /// The ID as eight hexadecimal digits.
  public var description: String {
    let digits = String(rawValue, radix: 16)
    return String(repeating: "0", count: 8 - digits.utf8.count) + digits
  }

  private static func isDigit(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "a")...UInt8(ascii: "f"): true
    default: false
    }
  }
}

extension SealingKeyID: Codable {
  /// Decodes eight hexadecimal digits.
  public init(from decoder: any Decoder) throws {
    let container = try decoder.singleValueContainer()
    let text = try container.decode(String.self)
    guard let id = SealingKeyID(text) else {
      throw DecodingError.dataCorruptedError(
        in: container,
        debugDescription: "“\(text)” is not eight hexadecimal digits"
      )
    }
    self = id
  }

  /// Encodes the ID as eight hexadecimal digits.
  public func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode(description)
  }
}
