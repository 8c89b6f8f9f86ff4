/// A message that a member sent with `broadcast`, `send` or `ask`.
public struct ClusterMessage: Sendable, Hashable, Codable {
  /// The member that sent the message, which can be this node.
  public let sender: MemberID
  /// The topic, 1 to ``topicSizeLimit`` bytes of UTF-8.
  public let topic: String
  /// The content, up to ``payloadSizeLimit`` bytes.
  public let payload: [UInt8]

  /// The maximum size of a topic: 100 bytes.
  public static var topicSizeLimit: Int { 100 }
  /// The maximum size of a payload: 1 MiB.
  public static var payloadSizeLimit: Int { 1 << 20 }

  /// Creates a message.
  public init(sender: MemberID, topic: String, payload: [UInt8]) {
    self.sender = sender
    self.topic = topic
    self.payload = payload
  }

  /// The payload decoded as UTF-8; invalid bytes become U+FFFD.
  public var text: String { String(decoding: payload, as: UTF8.self) }
}

extension ClusterMessage: CustomStringConvertible {
  /// The sender, the topic and the size, as in `web-1#7 on “cache”: 12 bytes`.
  public var description: String { "\(sender) on “\(topic)”: \(payload.count) bytes".printable }
}

extension ClusterMessage {
  /// A value that a message can carry: `[UInt8]`, `String`, or your own conforming type.
  public protocol Payload: Sendable {
    /// The bytes to send.
    var payloadBytes: [UInt8] { get }
  }

  /// An element that a receiver gets: either a message or a count of missed messages.
  public enum Notice: Sendable, Hashable, Codable {
    /// The next message.
    case message(ClusterMessage)
    /// Messages were missed at this point, because the node was cut off or the receiver was too
    /// slow.
    case missed(count: Int)
  }

  /// A selection of live members, which can include this node.
  public struct Recipients: Sendable {
    package let names: [String]?
    package let includes: @Sendable (Member) -> Bool

    /// All live members.
    public static var all: Recipients { matching { _ in true } }
    /// All live members but this node.
    public static var others: Recipients { matching { !$0.isSelf } }
    /// The members that own shard keys and aren't about to leave.
    public static var participants: Recipients { matching { $0.weight != nil && !$0.isLeaving } }

    /// The members with these names; they must be known, but needn't be live.
    public static func named(_ names: [String]) -> Recipients {
      Recipients(names: names) { _ in true }
    }

    /// The members that have `key`, optionally with the given value, as in `.having("role", "db")`.
    ///
    /// Members that are about to leave are excluded.
    public static func having(_ key: String, _ value: String? = nil) -> Recipients {
      matching { member in
        guard !member.isLeaving, let found = member[key] else { return false }
        return value.map { found.elementsEqual($0.utf8) } ?? true
      }
    }

    /// The members for which `condition` holds.
    public static func matching(_ condition: @escaping @Sendable (Member) -> Bool) -> Recipients {
      Recipients(names: nil, includes: condition)
    }

    /// Returns the names of the selected members.
    package func choose(from members: @autoclosure () -> [Member], withDown: Bool = false)
      -> [String]
    {
      names ?? members().filter { ($0.isLive || withDown && $0.isDown) && includes($0) }.map(\.name)
    }
  }
}

extension [UInt8]: ClusterMessage.Payload {
  /// The bytes themselves.
  public var payloadBytes: [UInt8] { self }
}

extension String: ClusterMessage.Payload {
  /// The string's UTF-8.
  public var payloadBytes: [UInt8] { Array(utf8) }
}
