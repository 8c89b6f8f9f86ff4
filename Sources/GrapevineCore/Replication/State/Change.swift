/// A change to a node's own state.
public enum Change: Sendable, Hashable {
  /// Sets `key` to `value`, permanently or until `timeToLive` has passed.
  case set(key: String, value: [UInt8], timeToLive: Duration? = nil)
  /// Deletes `key`; does nothing if there is no such key.
  case delete(key: String)

  /// Sets `key` to the UTF-8 bytes of `text`.
  public static func set(_ key: String, to text: String) -> Change {
    .set(key: key, value: Array(text.utf8))
  }

  /// Sets `key` to the string representation of `value`, such as `3`, `0.5` or `true`.
  public static func set(_ key: String, to value: some LosslessStringConvertible) -> Change {
    .set(key, to: value.description)
  }
}

extension Change {
  /// Whether both changes have the same effect on the same key; keys compare by their bytes.
  public static func == (first: Change, second: Change) -> Bool {
    switch (first, second) {
    case (.set(let key, let value, let time), .set(let otherKey, let otherValue, let otherTime)):
      key.hasSameBytes(as: otherKey) && value == otherValue && time == otherTime
    case (.delete(let key), .delete(let otherKey)): key.hasSameBytes(as: otherKey)
    case (.set, .delete), (.delete, .set): false
    }
  }
}

/// The reason a change was refused; the state is unchanged.
public enum StateError: Error, Hashable, Sendable {
  /// A key is empty.
  case emptyKey
  /// A key is longer than ``GossipConfiguration/keySizeLimit``.
  case keyTooLong(key: String, size: Int, limit: Int)
  /// A key begins with ``ReservedKeys/prefix``.
  case reservedKey(key: String)
  /// A value is larger than ``GossipConfiguration/valueSizeLimit``.
  case valueTooLarge(key: String, size: Int, limit: Int)
  /// The number of keys, not counting deleted keys, would exceed
  /// ``GossipConfiguration/entryLimit``.
  case tooManyEntries(limit: Int)
  /// A time to live is zero or negative.
  case timeToLiveNotPositive(key: String, timeToLive: Duration)
  /// The node has left the cluster.
  case hasLeft
  /// Another live process owns this node's name.
  case nameTaken(by: MemberID)
}

extension StateError: CustomStringConvertible {
  /// The error as a sentence that includes the offending value.
  public var description: String { sentence.printable }

  private var sentence: String {
    switch self {
    case .emptyKey: "a key must have at least 1 byte"
    case .keyTooLong(let key, let size, let limit):
      "the key “\(key.prefix(40))…” has \(size) bytes: at most \(limit) are allowed"
    case .reservedKey(let key):
      "the key “\(key)” begins with “\(ReservedKeys.prefix)”, which is reserved"
    case .valueTooLarge(let key, let size, let limit):
      "the value of “\(key)” has \(size) bytes: at most \(limit) are allowed"
    case .tooManyEntries(let limit):
      "a member holds at most \(limit) entries; deleted ones do not count"
    case .timeToLiveNotPositive(let key, let timeToLive):
      "the time to live of “\(key)” is \(timeToLive): it must be positive"
    case .hasLeft: "the node has left: its state can't change any more"
    case .nameTaken(let rival):
      "the live member \(rival) has this node's name: restart this node under another"
    }
  }
}

/// The keys that the library uses internally; they replicate, but are hidden from the application.
public enum ReservedKeys {
  /// The prefix of all reserved keys.
  public static let prefix = "grapevine:"
  /// The first byte of ``prefix``.
  static var firstByte: UInt8 { UInt8(ascii: "g") }
  /// The key that a member sets when it is about to leave.
  package static let leaving = "grapevine:leaving"
  /// The key that a member sets to take part in sharding; the value is its weight in decimal.
  package static let participant = "grapevine:participant"
  /// The key that a member sets if it has encryption keys; the value is ``MemberSealing/text``.
  package static let sealing = "grapevine:sealing"
  /// The key of a member's zone; it counts only as the entry with version 1.
  package static let zone: String = "grapevine:zone"
  /// The key of a node that runs only for one command.
  package static let visitor: String = "grapevine:visitor"
  /// The key under which a first voter tells the other members the roster.
  package static let roster: String = "grapevine:roster"
  /// The key prefix for a member's announcement in a lock ring; 16 hexadecimal digits follow.
  package static let lockScope = "grapevine:locks:"
  /// The key prefix for the changes since a lock announcement; the ring's 16 digits follow.
  package static let lockChanges = "grapevine:moves:"
  /// The maximum number of lock rings that a member can be in.
  package static let ringLimit: Int = 8
  /// The number of reserved keys that a member may have beyond its entry limit.
  package static let count = 3 + ReservedKeys.ringLimit
  /// The length of the longest reserved key, in bytes.
  package static let sizeLimit = lockScope.utf8.count + 16
}
