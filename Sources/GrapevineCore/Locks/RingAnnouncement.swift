/// A lock, and what a member of its ring says about it.
package struct ListedLock: Hashable, Sendable {
  package enum State: Sendable, CaseIterable {
    case held
    /// The member gets the lock as soon as its holder releases it.
    case queued
    /// The member can't take the lock, so that another must stand in.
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

/// What a member of a lock ring tells the others: the value of its ``LockScope`` entry.
///
/// An empty value announces nothing. Such a member knows only the default placement, and takes no
/// part in hand-overs.
package struct RingAnnouncement: Hashable, Sendable {
  package struct Header: Hashable, Sendable {
    /// A hash of the placement that the member was given; zero for the default one.
    package var rules: UInt64
    /// Whether its store can grant it locks.
    package var isReady: Bool
    /// Whether it takes no further keys, because it has stopped serving.
    package var isWithdrawn = false
    /// Whether the value has the extension, so that the member knows all rules of hand-overs.
    package var isExtended = true
    /// Whether it holds more locks than it lists.
    package var holdsMore = false

    package init(rules: UInt64, isReady: Bool) {
      self.rules = rules
      self.isReady = isReady
    }
  }

  package var header: Header
  /// Sorted by ID, each once.
  package var locks: [ListedLock]
  /// The ring's name, for people who look at it; left out if it has no room.
  package var name: String?

  /// The most locks in each list before the extension.
  package static let lockLimit = 4_096
  /// Flags, rules and two counts.
  private static let headerSize = 13
  /// Flags and three counts.
  private static let extensionSize = 10
  private static let readyFlag: UInt8 = 1
  private static let withdrawnFlag: UInt8 = 1
  private static let holdsMoreFlag: UInt8 = 2

  package init(_ header: Header, locks: [ListedLock], name: String? = nil) {
    self.header = header
    self.locks = locks
    self.name = name
  }

  /// How many locks each list before the extension can have in a value of `size` bytes.
  package static func capacity(in size: Int) -> Int {
    max(0, min(lockLimit, (size - headerSize) / 16))
  }

  /// The most bytes of an announcement, or of changes, with `count` locks.
  package static func size(listing count: Int) -> Int { headerSize + extensionSize + 8 * count }
}

// MARK: Writing

extension RingAnnouncement {
  /// The value, with as many locks as fit in `sizeLimit` bytes; empty if none does.
  package func value(sizeLimit: Int) -> [UInt8] {
    let capacity = Self.capacity(in: sizeLimit)
    guard capacity > 0 else { return [] }
    var (held, queued, declined) = (locks.ids(.held), locks.ids(.queued), locks.ids(.declined))
    var value = [
      (header.isReady ? Self.readyFlag : 0) | (held.count > capacity ? Self.holdsMoreFlag : 0)
    ]
    value.appendFixed(header.rules, size: 8)
    Self.write(&held, atMost: capacity, to: &value)
    Self.write(&queued, atMost: capacity, to: &value)
    guard header.isExtended, value.count + Self.extensionSize <= sizeLimit else { return value }

    var room = (sizeLimit - value.count - Self.extensionSize) / 8
    let flags = value.count
    value.append(header.isWithdrawn ? Self.withdrawnFlag : 0)
    room -= Self.write(&declined, atMost: room, to: &value)
    room -= Self.write(&queued, atMost: room, to: &value)
    Self.write(&held, atMost: room, to: &value)
    if !held.isEmpty { value[flags] |= Self.holdsMoreFlag }
    if let name = name?.utf8, let size = UInt8(exactly: name.count),
      value.count + name.count < sizeLimit
    {
      value += [size] + name
    }
    return value
  }

  /// The value of the entry that lists changes since the announcement.
  package static func value(changes: [ListedLock]) -> [UInt8] {
    var value: [UInt8] = []
    for state in ListedLock.State.allCases {
      var locks = changes.ids(state)
      write(&locks, atMost: .max, to: &value)
    }
    return value
  }

  /// Moves locks from a list to the value; returns how many.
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
  /// Reads a value; nil if it is empty or malformed, but a malformed extension counts as none.
  package init?(_ value: [UInt8]) {
    var reader = WireReader(0..<value.count)
    guard let flags = try? reader.byte(value.span),
      let rules = try? reader.fixed(value.span, size: 8),
      let listed = try? Self.read([.held, .queued], atMost: Self.lockLimit, value.span, &reader)
    else { return nil }
    header = Header(rules: rules, isReady: flags & Self.readyFlag != 0)
    guard let moreFlags = try? reader.byte(value.span),
      let more = try? Self.read([.declined, .queued, .held], atMost: .max, value.span, &reader)
    else {
      (header.isExtended, header.holdsMore) = (false, flags & Self.holdsMoreFlag != 0)
      locks = listed.sortedByID()
      return
    }
    header.isWithdrawn = moreFlags & Self.withdrawnFlag != 0
    header.holdsMore = moreFlags & Self.holdsMoreFlag != 0
    locks = (listed + more).sortedByID()
    guard let size = try? reader.byte(value.span) else { return }
    let bytes = (0..<size).compactMap { _ in try? reader.byte(value.span) }
    if bytes.count == size { name = String(validating: bytes, as: UTF8.self) }
  }

  /// Reads the changes since an announcement, sorted by ID; none if the value is malformed.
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
  /// The state of a lock in a list that is sorted by ID; O(log n).
  package func state(of id: LockID) -> ListedLock.State? {
    let index = partitionPoint { $0.id >= id }
    return index < count && self[index].id == id ? self[index].state : nil
  }

  /// The list sorted by ID; of several entries for one lock the first counts.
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
