import GrapevineCore

/// Decides when a member announces its locks, and whether it sends the full list or only changes.
struct Announcer: Sendable {
  var header: RingAnnouncement.Header {
    didSet { if header != oldValue { (isPending, needsFull) = (true, true) } }
  }

  /// Whether the node has yet to see the members that are ahead of it in the line for free keys.
  var needsPlace: Bool = true

  private let ringName: String
  private let sizeLimit: Int
  private var states: [LockID: ListedLock.State] = [:]
  private(set) var declinedCount = 0
  /// The locks that have changed since the last full announcement.
  private var changed: Set<LockID> = []
  /// The total size of the change lists sent since the last full announcement.
  private var sentChangesSize = 0
  private var isPending = false
  private var needsFull = false
  private var acceptsChanges = false
  private var clusterSize = 1
  private var nextAllowedAt = Instant.zero

  /// The size up to which an announcement is always sent in full.
  private static let alwaysFullSize = 512
  /// The minimum time between two announcements.
  private static let minimumInterval = TimeAmount.milliseconds(25)
  /// The extra delay per byte and recipient, which limits announcements to 2 MB/s.
  private static let delayPerCopiedByte = TimeAmount.nanoseconds(500)
  /// The maximum number of recipients that add to the delay.
  ///
  /// In a larger cluster, other members forward the announcement to the remaining recipients.
  private static let copyLimit = 40

  init(_ header: RingAnnouncement.Header, ringName: String, sizeLimit: Int) {
    self.header = header
    self.ringName = ringName
    self.sizeLimit = sizeLimit
  }

  var nextDue: Instant { isPending ? nextAllowedAt : .never }

  mutating func setState(of lock: LockID, to state: ListedLock.State) {
    let previous = states[lock] ?? .unlisted
    guard state != previous else { return }
    states[lock] = state == .unlisted ? nil : state
    declinedCount += (state == .declined ? 1 : 0) - (previous == .declined ? 1 : 0)
    changed.insert(lock)
    isPending = true
  }

  mutating func setAudience(clusterSize: Int, acceptsChanges: Bool) {
    self.clusterSize = clusterSize
    self.acceptsChanges = acceptsChanges
    if !acceptsChanges, sentChangesSize > 0 { isPending = true }
  }

  /// Returns the value to publish now, or nil if none is due.
  mutating func next(now: Instant) -> RingValue? {
    guard nextDue <= now else { return nil }
    // Send only changes until their total size reaches that of a full announcement.
    let fullSize = RingAnnouncement.size(listing: states.count)
    let cost = sentChangesSize + RingAnnouncement.size(listing: changed.count)
    let sendsChanges =
      acceptsChanges && !needsFull && cost < fullSize && fullSize > Self.alwaysFullSize
      && fullSize <= sizeLimit
    let bytes = sendsChanges ? encodeChanges() : encodeFull()
    let copies = min(clusterSize, Self.copyLimit)
    nextAllowedAt = now.advanced(
      by: Self.minimumInterval + bytes.count * copies * Self.delayPerCopiedByte
    )
    return sendsChanges ? .changes(bytes) : .announcement(bytes)
  }

  mutating func encodeFull() -> [UInt8] {
    (changed, sentChangesSize, isPending) = ([], 0, false)
    // A change list can't be applied to a truncated announcement.
    needsFull = RingAnnouncement.size(listing: states.count) > sizeLimit
    let locks = states.map { ListedLock($0.key, $0.value) }.sortedByID()
    return RingAnnouncement(header, locks: locks, name: ringName).encoded(sizeLimit: sizeLimit)
  }

  private mutating func encodeChanges() -> [UInt8] {
    let locks = changed.sorted().map { ListedLock($0, states[$0] ?? .unlisted) }
    let bytes = RingAnnouncement.encoded(changes: locks)
    sentChangesSize += bytes.count
    isPending = false
    return bytes
  }
}
