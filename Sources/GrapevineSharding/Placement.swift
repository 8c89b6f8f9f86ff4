import GrapevineHashing

/// The lookup table of one hashing algorithm, which maps keys to peer indices.
@usableFromInline
protocol PlacementTable: Sendable {
  associatedtype Settings: Sendable

  /// Builds the table for peers that are sorted by the bytes of their names.
  init(_ roster: Roster, _ settings: Settings)

  /// Builds the same table, and may reuse the work on the peers that `previous` has.
  init(_ roster: Roster, _ settings: Settings, after previous: Self)

  /// Normalizes the peers' weights, so that equivalent weights give the same fingerprint.
  static func shares(ofWeights weights: [Int], _ settings: Settings) -> [Int]

  /// The size of the table's arrays in bytes.
  var memorySize: Int { get }

  /// Returns the index of the key's owner; the table must have at least one peer.
  func owner(of key: UInt64) -> Int

  /// Calls `body` with each owner of a key in order of preference, until it returns false.
  func forEachOwner(of key: UInt64, _ body: (Int) -> Bool)

  /// Does the same, in an order that the removal of peers doesn't change for the others.
  func forEachStableOwner(of key: UInt64, _ body: (Int) -> Bool)
}

extension PlacementTable {
  @usableFromInline
  init(_ roster: Roster, _ settings: Settings, after previous: Self) { self.init(roster, settings) }

  @usableFromInline
  func forEachStableOwner(of key: UInt64, _ body: (Int) -> Bool) { forEachOwner(of: key, body) }
}

/// The shared implementation of all sharders, with separate peer lists and tables for reads and
/// writes.
///
/// If no peer is terminating, reads and writes share one table. Code that depends on `Peer` is
/// inlinable, so that client modules can specialize it.
@usableFromInline
struct Placement<Peer: ShardPeer, Table: PlacementTable>: Sendable {
  /// A single reference, so that copying a placement costs only one retain.
  @usableFromInline var storage: PlacementStorage<Peer, Table>
  @usableFromInline let settings: Table.Settings

  init(_ settings: Table.Settings) {
    self.settings = settings
    let table = Table(Roster(capacity: 0), settings)
    storage = PlacementStorage(readers: [], writers: [], readTable: table, writeTable: table)
  }
}

/// The immutable storage of a ``Placement``.
@usableFromInline
final class PlacementStorage<Peer: ShardPeer, Table: PlacementTable>: Sendable {
  @usableFromInline let readers: [Peer]
  @usableFromInline let writers: [Peer]
  @usableFromInline let readTable: Table
  @usableFromInline let writeTable: Table
  @usableFromInline let zones: (read: ZoneTable, write: ZoneTable)

  @inlinable
  init(readers: [Peer], writers: [Peer], readTable: Table, writeTable: Table) {
    self.readers = readers
    self.writers = writers
    self.readTable = readTable
    self.writeTable = writeTable
    zones = (ZoneTable(readers), ZoneTable(writers))
  }
}

extension Placement {
  @inlinable var readers: [Peer] { storage.readers }
  @inlinable var writers: [Peer] { storage.writers }
  @inlinable var readTable: Table { storage.readTable }
  @inlinable var writeTable: Table { storage.writeTable }

  @inlinable
  mutating func replacePeers(with peers: some Sequence<Peer>) {
    let all = Array(peers)
    var roster = Roster(capacity: all.count)
    for peer in all { roster.add(peer.name, peer.state, peer.weight) }
    var readers = all
    if let order = roster.normalize() { readers = order.map { all[$0] } }
    let readTable = Table(roster, settings, after: storage.readTable)
    var writers = readers
    var writeTable = readTable
    if let order = roster.keepWriters() {
      writers = order.map { readers[$0] }
      writeTable = Table(roster, settings, after: readTable)
    }
    storage = PlacementStorage(
      readers: readers,
      writers: writers,
      readTable: readTable,
      writeTable: writeTable
    )
  }

  @inlinable
  func peers(for operation: ShardOperation) -> [Peer] {
    switch operation {
    case .read: readers
    case .readWrite: writers
    }
  }

  @inlinable
  func table(for operation: ShardOperation) -> Table {
    switch operation {
    case .read: readTable
    case .readWrite: writeTable
    }
  }

  @inlinable
  func owner(of key: ShardKey, for operation: ShardOperation) throws(ShardingError) -> Peer {
    switch operation {
    case .read:
      let count = storage.readers.count
      guard count > 0 else { throw .notEnoughNodes(needed: 1, available: 0) }
      return storage.readers[storage.readTable.owner(of: key.rawValue)]
    case .readWrite:
      let count = storage.writers.count
      guard count > 0 else { throw .notEnoughNodes(needed: 1, available: 0) }
      return storage.writers[storage.writeTable.owner(of: key.rawValue)]
    }
  }

  @inlinable
  func owners(
    of key: ShardKey,
    count: Int,
    for operation: ShardOperation
  ) throws(ShardingError) -> [Peer] {
    guard count >= 0 else { throw .negativeCount(count) }
    let available = peers(for: operation).count
    guard count <= available else {
      throw .notEnoughNodes(needed: count, available: available)
    }
    guard count != 0 else { return [] }
    guard count > 1 else { return [try owner(of: key, for: operation)] }
    var owners: [Peer] = []
    owners.reserveCapacity(count)
    forEachOwner(of: key, for: operation) { owner in
      owners.append(owner)
      return owners.count < count
    }
    return owners
  }

  @inlinable
  func owners(
    of key: ShardKey,
    count: Int,
    for operation: ShardOperation,
    acrossZones: Bool
  ) throws(ShardingError) -> [Peer] {
    let zones = operation == .read ? storage.zones.read : storage.zones.write
    guard acrossZones, var spread = ZoneSpread(count: count, zones) else {
      return try owners(of: key, count: count, for: operation)
    }
    table(for: operation).forEachStableOwner(of: key.rawValue) {
      spread.offer($0, in: zones.peerZones[$0])
    }
    return spread.owners(among: peers(for: operation))
  }

  @inlinable
  func forEachOwner(
    of key: ShardKey,
    for operation: ShardOperation,
    _ body: (Peer) -> Bool
  ) {
    switch operation {
    case .read:
      guard !readers.isEmpty else { return }
      readTable.forEachOwner(of: key.rawValue) { body(readers[$0]) }
    case .readWrite:
      guard !writers.isEmpty else { return }
      writeTable.forEachOwner(of: key.rawValue) { body(writers[$0]) }
    }
  }

  /// The size of the tables in bytes, excluding the peers; a shared table counts once.
  var memorySize: Int {
    let isShared = readers.count == writers.count
    return readTable.memorySize + (isShared ? 0 : writeTable.memorySize)
  }

  /// Hashes the algorithm's ID and each peer's name, state and normalized weight.
  func fingerprint(algorithm: UInt64) -> UInt64 {
    let weights = readers.map { Roster.clamped(weight: $0.weight) }
    var stream = XXH64.Stream(seed: algorithm)
    for (peer, share) in zip(readers, Table.shares(ofWeights: weights, settings)) {
      let name = peer.name.utf8
      stream.append(littleEndian: UInt64(name.count))
      stream.append(contentsOf: name)
      stream.append(peer.state.rawValue)
      stream.append(littleEndian: UInt64(share))
    }
    return stream.value
  }
}

extension XXH64.Stream {
  fileprivate mutating func append(littleEndian number: UInt64) {
    for shift in stride(from: 0, to: 64, by: 8) {
      append(UInt8(truncatingIfNeeded: number >> UInt64(shift)))
    }
  }
}
