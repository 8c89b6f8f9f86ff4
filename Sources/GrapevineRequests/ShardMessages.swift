package import GrapevineCore
import GrapevineSharding

/// The payload of a question about a key.
package struct ShardRequest: Sendable, Equatable {
  package static let keySizeLimit: Int = 65_535
  /// The depth of the requests that `unload` makes.
  package static let unloadDepth: UInt8 = .max

  let shardCount: Int
  package let key: String
  /// The number of handlers that are waiting for this request, one inside the other.
  package let depth: UInt8
  package let body: ArraySlice<UInt8>
  /// Stands for the key in a server's tables; keys with one hash share their turns and limits.
  let keyHash: UInt64

  package init(shardCount: Int, key: String, depth: UInt8, body: ArraySlice<UInt8>) {
    (self.shardCount, self.key, self.depth, self.body) = (shardCount, key, depth, body)
    keyHash = ShardKey(key).rawValue
  }

  package init?(_ bytes: [UInt8]) {
    guard case let end = Self.envelopeSize(of: bytes), end >= 5,
      end - 5 == Int(bytes[2]) | Int(bytes[3]) << 8,
      case let key = String(decoding: bytes[5..<end], as: UTF8.self),
      key.utf8.elementsEqual(bytes[5..<end])
    else { return nil }
    let shardCount = Int(bytes[0]) | Int(bytes[1]) << 8
    self.init(shardCount: shardCount, key: key, depth: bytes[4], body: bytes[end...])
  }

  /// Returns the number of bytes before the body of an encoded request.
  static func envelopeSize(of bytes: [UInt8]) -> Int {
    bytes.count < 5 ? 0 : min(5 + (Int(bytes[2]) | Int(bytes[3]) << 8), bytes.count)
  }

  /// The number of the key's shard.
  package var shard: Int { Int(keyHash % UInt64(max(1, shardCount))) }

  package var bytes: [UInt8] {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(5 + key.utf8.count + body.count)
    bytes.appendFixed(UInt64(shardCount | key.utf8.count << 16 | Int(depth) << 32), size: 5)
    bytes += key.utf8
    bytes += body
    return bytes
  }

  package static func name(ofShard number: Int, in service: String) -> String {
    "\(service)-\(number)"
  }
}

/// The payload of the holder's response to a ``ShardRequest``.
package enum ShardReply: Sendable, Equatable {
  case answer([UInt8])
  /// The handler didn't run, and asking again wouldn't help.
  case refusal(String)

  private static let reasonSizeLimit: Int = 512

  package init?(_ bytes: [UInt8]) {
    let rest = bytes.dropFirst()
    switch bytes.first {
    case 0: self = .answer(Array(rest))
    case 1: self = .refusal(String(decoding: rest.prefix(Self.reasonSizeLimit), as: UTF8.self))
    default: return nil
    }
  }

  package var response: CallResponse {
    switch self {
    case .answer(let body): .answer(body, in: [0])
    case .refusal(let reason): .answer([1] + reason.utf8.prefix(Self.reasonSizeLimit))
    }
  }
}
