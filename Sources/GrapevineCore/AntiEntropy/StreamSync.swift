/// Anti-entropy over one stream, for what packets can't carry, such as large values.
///
/// Both sides send a digest, and then what the other lacks, in messages of any size.
struct StreamSync: Sendable {
  let stream: StreamID
  /// Says that others are to be told of the peer at once if it is new here: not where all whom this
  /// node can tell come from the peer itself.
  var isPeerNew: Bool

  // Going out.
  /// From where the own digest goes on; nil when it is done.
  var digestFrom: MemberKey? = .lowest
  var owed: [Owed] = []
  var owedIndex = 0
  var snapshot: SnapshotWriter?
  var hasSentDone = false

  // Coming in.
  var staged: (key: MemberKey, snapshot: StagedSnapshot)?
  /// The member of whom a snapshot began last, and how many of it did.
  private var lastSnapshot: (key: MemberKey, count: Int)?
  /// From where the peer's digest goes on; nil when it has come whole.
  var expectedFrom: MemberKey? = .lowest
  var hasReceivedDone = false
  /// Says that a snapshot contradicted what is held here: one member per stream is told so.
  var hasMetForeignState = false
  var hasProgress = false

  /// Snapshots of one member that a stream may bring: more than one if its owner drops tombstones
  /// while the stream is at work.
  private static let snapshotLimit = 8

  init(on stream: StreamID, isPeerNew: Bool) {
    self.stream = stream
    self.isPeerNew = isPeerNew
  }

  var stagedSize: Int { staged?.snapshot.footprint ?? 0 }

  /// Says that everything that this side has to say has been put into messages.
  var hasSaidAll: Bool {
    digestFrom == nil && expectedFrom == nil && owedIndex == owed.count && snapshot == nil
  }

  /// Moves on to the next member of which the peer lacks something.
  mutating func advanceOwed() {
    owedIndex += 1
    guard owedIndex == owed.count else { return }
    owed = []
    owedIndex = 0
  }

  /// Takes note that a snapshot begins; false where it comes out of order.
  ///
  /// Each costs a walk through all that is held of its member, however short it is.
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
