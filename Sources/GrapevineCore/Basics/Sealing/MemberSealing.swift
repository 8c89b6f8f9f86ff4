/// A node's encryption mode: whether it encrypts its traffic and accepts unencrypted traffic.
///
/// A running cluster turns encryption on by going through the three modes in order.
public enum SealingMode: String, Sendable, Hashable, Codable, CaseIterable {
  /// The node sends unencrypted traffic, and accepts both encrypted and unencrypted traffic.
  case accept
  /// The node encrypts its traffic, and accepts both encrypted and unencrypted traffic.
  case seal
  /// The node encrypts its traffic, and rejects unencrypted traffic.
  case require
}

/// A member's encryption mode and the IDs of its keys, as the member announces them.
public struct MemberSealing: Sendable, Hashable, Codable {
  /// The member's mode.
  public let mode: SealingMode
  /// The key that the member encrypts with, unless its mode is `accept`.
  public let primary: SealingKeyID
  /// All keys that the member can decrypt with, the primary one first.
  public let all: [SealingKeyID]

  package init(mode: SealingMode, primary: SealingKeyID, all: [SealingKeyID]) {
    self.mode = mode
    self.primary = primary
    self.all = [primary] + all.filter { $0 != primary }
  }
}

extension MemberSealing {
  /// Parses the format of ``text``, ignoring trailing words that a later release may add.
  package init?(text: String) {
    let words = text.split(separator: " ")
    guard let mode = words.first.flatMap({ SealingMode(rawValue: String($0)) }) else { return nil }
    let all = words.dropFirst().prefix(Self.keyLimit).compactMap { SealingKeyID(String($0)) }
    guard let primary = all.first else { return nil }
    self.init(mode: mode, primary: primary, all: all)
  }

  /// The mode and the key IDs, primary key first, separated by spaces.
  package var text: String {
    all.prefix(Self.keyLimit).reduce(mode.rawValue) { "\($0) \($1)" }
  }

  /// The same with the other keys sorted, so that equal keyrings look equal.
  package var summary: String {
    MemberSealing(mode: mode, primary: primary, all: all.sorted()).text
  }

  /// The maximum number of keys that a member announces.
  package static let keyLimit = 16
  /// The maximum size of ``text``, in bytes.
  package static let sizeLimit = 8 + keyLimit * 9
  /// The maximum number of bytes to read from an announcement, which later releases may extend.
  package static let readLimit = 1_024
}

extension Member {
  /// The key that the member encrypts with; nil if it has no keys or its mode is `accept`.
  public var sealedWith: SealingKeyID? {
    guard let sealing, sealing.mode != .accept else { return nil }
    return sealing.primary
  }
}
