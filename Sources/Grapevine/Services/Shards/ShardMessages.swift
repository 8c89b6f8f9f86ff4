import GrapevineCore

/// The payload of a question about a key.
struct ShardRequest: Sendable, Equatable {
  /// The requests that share the limits of a key.
  ///
  /// Each depth has its own, so that a request never waits behind those that wait for it.
  struct Lane: Hashable, Sendable {
    let key: NameKey
    let depth: UInt8
  }

  static let keySizeLimit: Int = 65_535

  let shardCount: Int
  let key: String
  /// The number of handlers that are waiting for this request, one inside the other.
  let depth: UInt8
  let body: [UInt8]

  var lane: Lane { Lane(key: NameKey(name: key), depth: depth) }

  var bytes: [UInt8] {
    let header = [shardCount, shardCount >> 8, key.utf8.count, key.utf8.count >> 8, Int(depth)]
    return header.map(UInt8.init(truncatingIfNeeded:)) + key.utf8 + body
  }
}

extension ShardRequest {
  /// The depth of the request that the current task is answering.
  @TaskLocal static var currentDepth: UInt8 = 0

  /// The depth of a request that the current task makes; those of `unload` have the greatest.
  static var nextDepth: UInt8 {
    guard ShardGate.unloading == nil else { return .max }
    return OpenQuestion.current?.isAwaited == true ? min(currentDepth, .max - 1) + 1 : 0
  }

  static func name(ofShard number: Int, in service: String) -> String { "\(service)-\(number)" }

  init?(_ bytes: [UInt8]) {
    func number(at offset: Int) -> Int { Int(bytes[offset]) | Int(bytes[offset + 1]) << 8 }
    guard bytes.count >= 5, case let end = 5 + number(at: 2), end <= bytes.count,
      let key = String(validating: bytes[5..<end], as: UTF8.self)
    else { return nil }
    self.init(shardCount: number(at: 0), key: key, depth: bytes[4], body: Array(bytes[end...]))
  }
}

/// The payload of the holder's response to a ``ShardRequest``.
enum ShardReply: Sendable, Equatable {
  case answer([UInt8])
  /// The handler didn't run, and asking again wouldn't help.
  case refusal(String)

  private static let reasonSizeLimit: Int = 512

  init?(_ bytes: [UInt8]) {
    let rest = bytes.dropFirst()
    switch bytes.first {
    case 0: self = .answer(Array(rest))
    case 1: self = .refusal(String(decoding: rest.prefix(Self.reasonSizeLimit), as: UTF8.self))
    default: return nil
    }
  }

  var bytes: [UInt8] {
    switch self {
    case .answer(let body): [0] + body
    case .refusal(let reason): [1] + reason.utf8.prefix(Self.reasonSizeLimit)
    }
  }
}
