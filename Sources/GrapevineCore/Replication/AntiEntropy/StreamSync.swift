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
  var snapshots: SnapshotReader = SnapshotReader()
  /// The key at which the peer's digest must resume; nil once all of it has arrived.
  var expectedDigestKey: MemberKey? = .lowest
  var hasReceivedDone = false
  var hasProgress = false
  /// The turn of an outbound stream; nil for an inbound one.
  var download: Download?

  init(for session: StreamSession, shouldAnnouncePeer: Bool, _ node: borrowing LocalNode) {
    stream = session.id
    download = session.isInbound ? nil : Download(isOneWay: session.owner == .download, node)
    self.shouldAnnouncePeer = shouldAnnouncePeer
  }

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
}
