import GrapevineCore

/// Decides when a member announces its locks, and whether it sends the full list or only changes.
struct Announcer: Sendable {
  var header: RingAnnouncement.Header {
    didSet { if header != oldValue { (isPending, needsWhole) = (true, true) } }
  }

  private let ringName: String
  private let sizeLimit: Int
  private var states: [LockID: ListedLock.State] = [:]
  private(set) var declinedCount = 0
  /// The locks that have changed since the last full announcement.
  private var changed: Set<LockID> = []
  /// The total size of the change lists sent since the last full announcement.
  private var spentSize = 0
  private var isPending = false
  private var needsWhole = false
  private var acceptsChanges = false
  private var clusterSize = 1
  private var allowedAt = Instant.zero

  /// The size up to which an announcement is always sent in full.
  private static let smallSize = 512
  /// The minimum time between two announcements.
  private static let pause: UInt64 = 25_000_000
  /// The extra delay in nanoseconds per byte and recipient, which limits announcements to 2 MB/s.
  private static let pausePerCopiedByte = 500
  /// The maximum number of recipients counted, since other members forward to the rest.
  private static let copyLimit = 40

  init(_ header: RingAnnouncement.Header, ringName: String, sizeLimit: Int) {
    self.header = header
    self.ringName = ringName
    self.sizeLimit = sizeLimit
  }

  var nextDue: Instant { isPending ? allowedAt : .never }

  mutating func list(_ lock: LockID, as state: ListedLock.State) {
    let former = states[lock] ?? .unlisted
    guard state != former else { return }
    states[lock] = state == .unlisted ? nil : state
    declinedCount += (state == .declined ? 1 : 0) - (former == .declined ? 1 : 0)
    changed.insert(lock)
    isPending = true
  }

  mutating func setAudience(clusterSize: Int, acceptsChanges: Bool) {
    self.clusterSize = clusterSize
    self.acceptsChanges = acceptsChanges
    if !acceptsChanges, spentSize > 0 { isPending = true }
  }

  /// Returns the value to publish now, or nil if none is due.
  mutating func next(now: Instant) -> RingValue? {
    guard nextDue <= now else { return nil }
    // Send only changes until their total size reaches that of a full announcement.
    let wholeSize = RingAnnouncement.size(listing: states.count)
    let cost = spentSize + RingAnnouncement.size(listing: changed.count)
    let sendsChanges =
      acceptsChanges && !needsWhole && cost < wholeSize && wholeSize > Self.smallSize
      && wholeSize <= sizeLimit
    let bytes = sendsChanges ? changes() : whole()
    let copies = min(clusterSize, Self.copyLimit)
    allowedAt = now.advanced(
      by: Self.pause + UInt64(bytes.count * copies * Self.pausePerCopiedByte)
    )
    return sendsChanges ? .changes(bytes) : .announcement(bytes)
  }

  mutating func whole() -> [UInt8] {
    (changed, spentSize, isPending) = ([], 0, false)
    // A change list can't be applied to a truncated announcement.
    needsWhole = RingAnnouncement.size(listing: states.count) > sizeLimit
    let locks = states.map { ListedLock($0.key, $0.value) }.sortedByID()
    return RingAnnouncement(header, locks: locks, name: ringName).value(sizeLimit: sizeLimit)
  }

  private mutating func changes() -> [UInt8] {
    let locks = changed.sorted().map { ListedLock($0, states[$0] ?? .unlisted) }
    let bytes = RingAnnouncement.value(changes: locks)
    spentSize += bytes.count
    isPending = false
    return bytes
  }
}
