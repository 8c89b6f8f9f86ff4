/// Runs anti-entropy over one stream, for data that packets can't carry, such as large values.
///
/// Each side sends its digest, and then the updates that the other side lacks, in messages of any
/// size.
struct StreamSync: Sendable {
  let stream: StreamID
  /// Whether to announce the peer with a push if the peer is new to this node.
  ///
  /// False if the other members already know the peer, for example because this node learned of
  /// them all from the peer.
  var shouldAnnouncePeer: Bool

  // MARK: Sending
  /// The key at which this node's digest resumes; nil once all of it is sent.
  var nextDigestKey: MemberKey? = .lowest
  var pending: [PendingSection] = []
  /// The current section, and its member's state when that section began; see ``Transfers``.
  var current: (index: Int, state: VersionedState?) = (0, nil)
  /// Whether the peer lacks members, and not only their changes.
  var isJoin: Bool = false
  var snapshot: SnapshotWriter?
  var hasSentDone = false

  // MARK: Receiving
  var staged: (key: MemberKey, snapshot: StagedSnapshot)?
  /// The member of the most recent snapshot, and the number of snapshots started for that member.
  private var lastSnapshot: (key: MemberKey, count: Int)?
  /// The key at which the peer's digest must resume; nil once all of it has arrived.
  var expectedDigestKey: MemberKey? = .lowest
  var hasReceivedDone = false
  /// Whether a snapshot has contradicted a local replica.
  ///
  /// The replica's owner is then forced to start a new instance, at most once per stream.
  var hasSeenForeignState = false
  var hasProgress = false
  /// The turn of an outbound stream; nil for an inbound one.
  var download: Download?

  /// The maximum number of snapshots of one member per stream.
  ///
  /// Several snapshots are needed if the owner compacts its tombstones during the exchange.
  private static let snapshotLimit = 8

  init(for session: StreamSession, shouldAnnouncePeer: Bool, _ node: borrowing LocalNode) {
    stream = session.id
    download = session.isInbound ? nil : Download(isOneWay: session.owner == .download, node)
    self.shouldAnnouncePeer = shouldAnnouncePeer
  }

  var stagedSize: Int { staged?.snapshot.footprint ?? 0 }

  /// Whether this side has queued its digest and its whole reply to the peer's digest.
  var hasQueuedAll: Bool {
    nextDigestKey == nil && expectedDigestKey == nil && current.index == pending.count
      && snapshot == nil
  }

  /// Advances to the next pending section.
  mutating func advancePending() {
    current = (current.index + 1, nil)
    guard current.index == pending.count else { return }
    pending = []
    current.index = 0
  }

  /// Records the start of a snapshot; returns false if it is out of order or over the limit.
  ///
  /// Even a short snapshot costs a scan of the member's whole replica, so the number of snapshots
  /// is limited.
  mutating func beginSnapshot(of key: MemberKey) -> Bool {
    var count = 1
    if let last = lastSnapshot, last.key >= key {
      count += last.count
      guard last.key == key, count <= Self.snapshotLimit else { return false }
    }
    lastSnapshot = (key, count)
    return true
  }
}
