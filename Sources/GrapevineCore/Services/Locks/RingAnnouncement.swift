/// A lock, and the state that a ring member announces for it.
package struct ListedLock: Hashable, Sendable {
  package enum State: Sendable, CaseIterable {
    case held
    /// The member acquires the lock as soon as the current holder releases it.
    case queued
    /// The member can't acquire the lock, so another member must stand in.
    case declined
    case unlisted
  }

  package let id: LockID
  package let state: State

  package init(_ id: LockID, _ state: State) {
    self.id = id
    self.state = state
  }
}

/// The encoded list of locks that a ring member publishes in its ``LockScope`` entry.
///
/// A member whose `valueSizeLimit` is tight leaves out the extension, or publishes an empty value.
/// With an empty value, it uses the default placement, and doesn't take part in hand-overs.
package struct RingAnnouncement: Hashable, Sendable {
  package struct Header: Hashable, Sendable {
    /// A hash of the member's placement, or zero for the default placement.
    package var rules: UInt64
    /// Whether the member's store can grant locks.
    package var isReady: Bool
    /// Whether the member takes locks only with a majority's lease.
    package var usesMajority: Bool = false
    /// Whether the member has stopped serving, and accepts no more keys.
    package var isWithdrawn = false
    /// Whether the value has room for the extension section.
    package var isExtended = true
    /// Whether the member holds more locks than it lists.
    package var isTruncated = false
    /// The member's place in the line for free keys, starting at 1; zero if it announces none.
    package var place: UInt64 = 0
    /// Whether the member lets the key of a leaving leader go to the back of the line.
    package var prefersNewest: Bool = false
    /// The seconds that the member's longest load has taken, rounded up; zero if it has had none.
    package var loadSeconds: UInt64 = 0
    /// The number of shards, for display; zero unless the ring belongs to a sharded service.
    package var shardCount: UInt64 = 0
    /// How often the member's loads have begun to fail or to succeed again; odd while they fail.
    package var loadChanges: UInt64 = 0

    package init(rules: UInt64, isReady: Bool) {
      self.rules = rules
      self.isReady = isReady
    }
  }

  package var header: Header
  /// The locks, sorted by ID and without duplicates.
  package var locks: [ListedLock]
  /// The ring's name for diagnostics, which is omitted if it doesn't fit.
  package var name: String?

  /// The maximum number of locks in each of the two lists that precede the extension section.
  package static let lockLimit = 4_096
  /// The size of the flags, the rules hash and two counts.
  private static let headerSize = 13
  /// The size of the extension's flags and three counts.
  private static let extensionSize = 10
  private static let readyFlag: UInt8 = 1
  private static let withdrawnFlag: UInt8 = 1
  private static let truncatedFlag: UInt8 = 2
  private static let majorityFlag: UInt8 = 4
  private static let newestFlag: UInt8 = 4

  package init(_ header: Header, locks: [ListedLock], name: String? = nil) {
    self.header = header
    self.locks = locks
    self.name = name
  }

  /// Returns how many locks fit in each list that precedes the extension, if the value may have
  /// `size` bytes.
  package static func capacity(in size: Int) -> Int {
    max(0, min(lockLimit, (size - headerSize) / 16))
  }

  /// Returns the maximum encoded size of an announcement or change list with `count` locks.
  package static func size(listing count: Int) -> Int { headerSize + extensionSize + 8 * count }
}

// MARK: Writing

extension RingAnnouncement {
  /// Encodes the announcement with as many locks as fit in `sizeLimit` bytes.
  ///
  /// Returns an empty value if no lock would fit.
  package func encoded(sizeLimit: Int) -> [UInt8] {
    let capacity = Self.capacity(in: sizeLimit)
    guard capacity > 0 else { return [] }
    var (held, queued, declined) = (locks.ids(.held), locks.ids(.queued), locks.ids(.declined))
    var value = [
      (header.isReady ? Self.readyFlag : 0) | (held.count > capacity ? Self.truncatedFlag : 0)
    ]
    if header.usesMajority { value[0] |= Self.majorityFlag }
    value.appendFixed(header.rules, size: 8)
    Self.write(&held, atMost: capacity, to: &value)
    Self.write(&queued, atMost: capacity, to: &value)
    guard header.isExtended, value.count + Self.extensionSize <= sizeLimit else { return value }

    var remaining = (sizeLimit - value.count - Self.extensionSize) / 8
    let flags = value.count
    value.append(header.isWithdrawn ? Self.withdrawnFlag : 0)
    if header.prefersNewest { value[flags] |= Self.newestFlag }
    remaining -= Self.write(&declined, atMost: remaining, to: &value)
    remaining -= Self.write(&queued, atMost: remaining, to: &value)
    Self.write(&held, atMost: remaining, to: &value)
    if !held.isEmpty || header.isTruncated { value[flags] |= Self.truncatedFlag }
    var tail: [UInt8] = []
    for number in [header.place, header.loadSeconds, header.shardCount, header.loadChanges] {
      tail.appendVarint(number)
    }
    while tail.last == 0 { tail.removeLast() }
    let room = min(sizeLimit - value.count - tail.count - 1, Int(UInt8.max))
    if let name = name?.utf8, name.count <= room {
      return value + [UInt8(name.count)] + name + tail
    }
    return tail.isEmpty || room < 0 ? value : value + [0] + tail
  }

  /// Encodes the changes since the last announcement.
  package static func encoded(changes: [ListedLock]) -> [UInt8] {
    var value: [UInt8] = []
    for state in ListedLock.State.allCases {
      var locks = changes.ids(state)
      write(&locks, atMost: .max, to: &value)
    }
    return value
  }

  /// Writes up to `limit` locks, removes them from `locks`, and returns how many it wrote.
  @discardableResult
  private static func write(
    _ locks: inout ArraySlice<LockID>,
    atMost limit: Int,
    to value: inout [UInt8]
  ) -> Int {
    let count = min(limit, locks.count)
    value.appendVarint(UInt64(count))
    for id in locks.prefix(count) { value.appendFixed(id.rawValue, size: 8) }
    locks.removeFirst(count)
    return count
  }
}

// MARK: Reading

extension RingAnnouncement {
  /// Decodes a value, or returns nil if it is empty or malformed.
  ///
  /// A malformed extension is treated as absent.
  package init?(_ value: [UInt8]) {
    var reader = WireReader(0..<value.count)
    guard let flags = try? reader.byte(value.span),
      let rules = try? reader.fixed(value.span, size: 8),
      let listed = try? Self.read([.held, .queued], atMost: Self.lockLimit, value.span, &reader)
    else { return nil }
    header = Header(rules: rules, isReady: flags & Self.readyFlag != 0)
    header.usesMajority = Self.usesMajority(value[...])
    guard let extensionFlags = try? reader.byte(value.span),
      let extensionLocks = try? Self.read(
        [.declined, .queued, .held],
        atMost: .max,
        value.span,
        &reader
      )
    else {
      (header.isExtended, header.isTruncated) = (false, flags & Self.truncatedFlag != 0)
      locks = listed.sortedByID()
      return
    }
    header.isWithdrawn = extensionFlags & Self.withdrawnFlag != 0
    header.prefersNewest = extensionFlags & Self.newestFlag != 0
    header.isTruncated = extensionFlags & Self.truncatedFlag != 0
    locks = (listed + extensionLocks).sortedByID()
    guard let size = try? reader.byte(value.span) else { return }
    let bytes = (0..<size).compactMap { _ in try? reader.byte(value.span) }
    if bytes.count == size { name = String(validating: bytes, as: UTF8.self) }
    header.place = (try? reader.varint(value.span)) ?? 0
    header.loadSeconds = (try? reader.varint(value.span)) ?? 0
    if let count = try? reader.varint(value.span), count <= Self.lockLimit {
      header.shardCount = count
    }
    header.loadChanges = (try? reader.varint(value.span)) ?? 0
  }

  /// Reads ``Header/usesMajority`` without decoding the lists.
  static func usesMajority(_ value: ArraySlice<UInt8>) -> Bool {
    (value.first ?? 0) & majorityFlag != 0
  }

  /// Decodes a change list sorted by ID, or returns an empty list if the value is malformed.
  package static func changes(in value: [UInt8]) -> [ListedLock] {
    var reader = WireReader(0..<value.count)
    let changes = try? read(ListedLock.State.allCases, atMost: .max, value.span, &reader)
    return changes?.sortedByID() ?? []
  }

  private static func read(
    _ states: [ListedLock.State],
    atMost limit: Int,
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> [ListedLock] {
    var locks: [ListedLock] = []
    for state in states {
      let count = try reader.varint(bytes)
      guard count <= limit else { throw .malformed }
      for _ in 0..<count {
        locks.append(ListedLock(LockID(rawValue: try reader.fixed(bytes, size: 8)), state))
      }
    }
    return locks
  }
}

extension [ListedLock] {
  /// Returns the state of a lock in O(log n); the list must be sorted by ID.
  package func state(of id: LockID) -> ListedLock.State? {
    let index = partitionPoint { $0.id >= id }
    return index < count && self[index].id == id ? self[index].state : nil
  }

  /// Returns the list sorted by ID, keeping only the first entry for each lock.
  package func sortedByID() -> [ListedLock] {
    var unique: [ListedLock] = []
    for lock in sorted(by: { $0.id < $1.id }) where lock.id != unique.last?.id {
      unique.append(lock)
    }
    return unique
  }

  fileprivate func ids(_ state: ListedLock.State) -> ArraySlice<LockID> {
    compactMap { $0.state == state ? $0.id : nil }[...]
  }
}
