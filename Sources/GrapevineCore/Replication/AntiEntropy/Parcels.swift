import GrapevineHashing

/// The sections that a stream would bring a peer next, for a peer whose streams fail.
///
/// The peer pulls them in pieces. They are a member's next entries, or its whole snapshot.
struct Parcel: Sendable {
  let peer: MemberKey
  let request: PendingSection
  var usedAt: Instant
  private(set) var bytes: [UInt8] = []
  private let hash: UInt64
  private let version: Version

  /// The size from which a section takes no further entry.
  private static var sectionSize: Int { 262_144 }

  init(_ request: PendingSection, of record: MemberRecord, for peer: MemberKey, now: Instant) {
    (self.peer, self.request, usedAt, version) = (peer, request, now, record.state.version)
    var (rest, size) = (request, Self.sectionSize)
    if record.write(&rest, to: &bytes, limit: .max, share: size, entryLimit: .max, now: now)
      == .needsStream
    {
      var writer = SnapshotWriter(key: record.key, state: record.state, replica: request.replica)
      while !writer.write(to: &bytes, size: size) {}
    }
    if bytes.count > UInt32.max { bytes = [] }
    hash = XXH64.hash(bytes)
  }

  /// Returns up to `count` pieces of `size` bytes; an offset beyond the end starts anew.
  func pieces(from offset: Int, count: Int, size: Int) -> [[UInt8]] {
    let start = offset < bytes.count ? offset : 0
    var rest = Piece(hash: hash, totalSize: bytes.count, offset: start, content: bytes.indices)
    rest.content = bytes.indices[start...].prefix(count * rest.room(within: size))
    return rest.cut(from: bytes, of: request.key, at: version, size: size)
  }
}

/// Keeps the parcels that peers are pulling, within `streamMemoryLimit` and one further parcel.
struct Parcels: Sendable {
  private var parcels: [Parcel] = []

  var count: Int { parcels.count }

  /// Returns the parcel that continues a peer's replica, or nil if the peer has to wait for room.
  mutating func parcel(
    of record: MemberRecord,
    after replica: Progress,
    for peer: MemberKey,
    _ node: borrowing LocalNode
  ) -> Parcel? {
    let request = PendingSection(key: record.key, replica: replica)
    if let index = parcels.firstIndex(where: { $0.peer == peer && $0.request.key == record.key }) {
      parcels[index].usedAt = node.clock
      if parcels[index].request == request { return parcels[index] }
      parcels.remove(at: index)
    }
    let size = parcels.reduce(0) { $0 + $1.bytes.count }
    guard count < Transfers.limit, size < node.configuration.streamMemoryLimit,
      case let parcel = Parcel(request, of: record, for: peer, now: node.clock),
      !parcel.bytes.isEmpty
    else { return nil }
    parcels.append(parcel)
    return parcel
  }

  /// Forgets the peers that haven't pulled since `time`.
  mutating func expire(before time: Instant) {
    if !parcels.isEmpty { parcels = parcels.filter { $0.usedAt >= time } }
  }
}
