/// A sequence number for a member's state; each change increments it.
public typealias Version = UInt64

/// One key of a member's state.
public struct Entry: Sendable, Hashable, Codable {
  /// The key, which has from 1 to ``GossipConfiguration/keySizeLimit`` bytes of UTF-8.
  ///
  /// The limit is the one that the key's owner has configured.
  public let key: String
  /// The value's bytes; empty for a deleted key.
  public let value: [UInt8]
  /// The version in which the key was last written.
  public let version: Version
  /// Whether the key is deleted; such an entry remains until the owner compacts its state.
  public let isDeleted: Bool

  /// Creates an entry.
  public init(key: String, value: [UInt8], version: Version, isDeleted: Bool = false) {
    self.key = key
    self.value = value
    self.version = version
    self.isDeleted = isDeleted
  }

  /// The value decoded as UTF-8; invalid bytes become U+FFFD.
  public var text: String { String(decoding: value, as: UTF8.self) }

  private enum CodingKeys: String, CodingKey {
    case key
    case value
    case version
    case isDeleted = "deleted"
  }

  /// Whether key, value, version and deletion are equal; keys compare by their bytes.
  public static func == (first: Entry, second: Entry) -> Bool {
    first.version == second.version && first.isDeleted == second.isDeleted
      && first.key.hasSameBytes(as: second.key) && first.value == second.value
  }

  /// Hashes the version and the key's bytes.
  public func hash(into hasher: inout Hasher) {
    hasher.combine(version)
    NameKey(name: key).hash(into: &hasher)
  }
}

extension Entry: CustomStringConvertible {
  /// The entry as `key=value@version`, or `key deleted@version`.
  public var description: String {
    isDeleted ? "\(key) deleted@\(version)" : "\(key)=\(text)@\(version)"
  }
}

/// A snapshot of one member as a node sees it: identity, address, status and keys.
public struct Member: Sendable, Hashable, Codable {
  /// The member's name.
  public let name: String
  /// The number that distinguishes this instance from other instances with the same name.
  public let generation: UInt64
  /// The member's address for packets and streams.
  public let address: Endpoint
  /// The member's zone; nil if it has none.
  ///
  /// The zone arrives before the member's first key, and never changes.
  public let zone: String?
  /// The latest version of the member's state that this node has.
  public let version: Version
  /// Whether the member left deliberately.
  public let hasLeft: Bool
  /// Whether the member announced that it is about to leave.
  public let isLeaving: Bool
  /// Whether the member was declared down.
  public let isDown: Bool
  /// The member's weight in sharding; nil if the member doesn't take part in sharding.
  ///
  /// The weight is a percentage of the default weight, from 1 to ``weightLimit``.
  public let weight: Int?
  /// The member's encryption mode and key IDs; nil if the member has no encryption keys.
  public let sealing: MemberSealing?
  /// The time until this node drops the member; nil while the member is live.
  public internal(set) var expiry: Duration?
  /// Whether the member is the node that produced this snapshot.
  public let isSelf: Bool
  var content: MemberEntries

  package init(
    id: MemberID,
    address: Endpoint,
    version: Version,
    hasLeft: Bool,
    isLeaving: Bool,
    isDown: Bool,
    weight: Int? = nil,
    sealing: MemberSealing? = nil,
    expiry: Duration?,
    isSelf: Bool,
    entries: [Entry]
  ) {
    self.init(
      id: id,
      address: address,
      zone: nil,
      version: version,
      hasLeft: hasLeft,
      isLeaving: isLeaving,
      isDown: isDown,
      weight: weight,
      sealing: sealing,
      expiry: expiry,
      isSelf: isSelf,
      content: MemberEntries(entries)
    )
  }

  init(
    id: MemberID,
    address: Endpoint,
    zone: String?,
    version: Version,
    hasLeft: Bool,
    isLeaving: Bool,
    isDown: Bool,
    weight: Int?,
    sealing: MemberSealing?,
    expiry: Duration?,
    isSelf: Bool,
    content: MemberEntries
  ) {
    name = id.name
    generation = id.generation
    self.address = address
    self.zone = zone
    self.version = version
    self.hasLeft = hasLeft
    self.isLeaving = isLeaving
    self.isDown = isDown
    self.weight = weight
    self.sealing = sealing
    self.expiry = expiry
    self.isSelf = isSelf
    self.content = content
  }

  /// Whether both values are equal; names and keys compare by their bytes.
  public static func == (first: Member, second: Member) -> Bool {
    first.id == second.id && first.address == second.address && first.version == second.version
      && first.hasLeft == second.hasLeft && first.isLeaving == second.isLeaving
      && first.isDown == second.isDown && first.weight == second.weight
      && first.sealing == second.sealing && first.expiry == second.expiry
      && first.isSelf == second.isSelf && first.zone == second.zone
      && first.content == second.content
  }

  /// The largest weight of a member.
  public static let weightLimit = 10_000

  /// The member's identity.
  public var id: MemberID { MemberID(name: name, generation: generation) }

  /// Whether the member is live: it hasn't left and isn't down.
  public var isLive: Bool { !hasLeft && !isDown }

  /// The member's entries that are not deleted, in ascending order of version.
  ///
  /// A snapshot from `Node.memberSummaries` has no entries.
  ///
  /// - Complexity: O(number of entries), including deleted ones until they are compacted.
  public var entries: [Entry] { content.live }

  /// The member's keys and the tombstones of deleted ones, in ascending order of version.
  ///
  /// - Complexity: O(number of entries).
  public var allEntries: [Entry] { content.all }

  /// The value of `key`; nil if the key is unknown or deleted.
  ///
  /// The value is always nil in a snapshot from `Node.memberSummaries`.
  public subscript(key: String) -> [UInt8]? { content[key] }

  /// The member as events describe it: no event says that an absent member's time to live ended.
  package var keepingEndedKeys: Member {
    var member = self
    member.content.absence = .zero
    return member
  }

  private enum CodingKeys: String, CodingKey {
    case name
    case generation
    case address
    case zone
    case version
    case hasLeft = "left"
    case isLeaving = "leaving"
    case isDown = "down"
    case weight
    case sealing
    case expiry
    case isSelf
    case content = "entries"
  }
}

extension Member: CustomStringConvertible {
  /// The member on one line: identity, address, zone, status, version and number of keys.
  public var description: String {
    let state = hasLeft ? "left" : isDown ? "down" : isLeaving ? "leaving" : "live"
    let mark = isSelf ? ", self" : ""
    let count = content.liveCount
    let size = count == 1 ? "1 entry" : "\(count) entries"
    let place = "\(address)" + (zone.map { " in \($0)" } ?? "")
    return "\(id) at \(place) (\(state)\(mark), version \(version), \(size))"
  }
}
