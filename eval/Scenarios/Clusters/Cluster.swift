package import GrapevineCore

/// A cluster to be measured, driven in one way whatever carries its packets.
///
/// Nodes are numbered as they are started; the number of one that was stopped is not used again.
package protocol Cluster: AnyObject {
  var now: Instant { get }

  /// Starts a node that knows no other.
  func start(_ name: String) throws -> Int
  /// Ends a node at once; one that was silenced can still be closed.
  func kill(_ node: Int, _ kind: Kill)
  /// Starts the next instance of a node that was killed; it knows no other node.
  func restart(_ node: Int, atSameAddress: Bool) throws
  /// Lets each node join another, all at the same moment, and does not wait for the outcome.
  func join(_ nodes: [Int], through member: Int)
  /// Lets a node leave and does not wait until the others know.
  func leave(_ node: Int)
  func update(_ node: Int, _ changes: [Change]) throws

  /// The identity of a node's present or last instance.
  func id(of node: Int) -> MemberID
  /// Lets `body` read a node's engine, with the time on the node's clock.
  func read<Result>(_ node: Int, _ body: (borrowing Engine, Instant) -> Result) -> Result
  /// What the node would tell a monitoring system; nil where there is no such text.
  func exposition(of node: Int) -> String?
  /// The time that one bare packet for each node takes along a tree; nil without UDP sockets.
  func bareTreeTime() throws -> Duration?
  /// Begins to keep ``downReports``, of nodes that are started from now on.
  func keepDownReports()
  /// Each time that a node was told that a member is down.
  var downReports: [DownReport] { get }
  /// Begins to watch for ``packetPeak(of:)`` anew.
  func resetPacketPeaks()
  /// The most packets that one of the nodes sent in any second; nil where that is not known.
  func packetPeak(of nodes: [Int]) -> Int?
  /// Cuts the network so that nothing passes from one of the sides to another.
  func split(_ sides: [[Int]])
  /// Lets nothing pass from each source to its target, while all else passes.
  func cutOneWay(_ links: [(source: Int, target: Int)])
  /// Ends every cut.
  func heal()
  /// What went wrong without being waited for, such as a join that failed.
  var complaints: [String] { get }

  /// By how many milliseconds the last time of each call of ``times(of:since:limit:_:until:)``
  /// can be late, since nobody looked before; none where times are exact.
  var latenesses: [Double] { get }

  /// Lets time pass.
  func sleep(_ duration: Duration, _ watch: () -> Void) throws

  /// Looks at `nodes` until `isReached` holds on each, or `limit` has passed since `begin`.
  ///
  /// - Returns: for each node the time from `begin` until it held; nil where it never did.
  func times(
    of nodes: [Int],
    since begin: Instant,
    limit: Duration,
    _ watch: (_ reachedCount: Int) -> Void,
    until isReached: (Int) -> Bool
  ) throws -> [Duration?]

  /// Lets time pass until `end` or until `look` returns false, and shows it every node that runs,
  /// again and again: whenever what that one holds may have changed, or at short pauses.
  func observe(until end: Instant, _ look: (_ node: Int) -> Bool) throws
}

/// How a node is killed.
package enum Kill: String, Sendable, CaseIterable {
  /// As a host dies: nothing answers any more.
  case silence
  /// As a process dies: its host refuses packets and connections.
  case close
}

/// What nodes are to agree on.
enum Agreement {
  case everything
  /// The live members: one that is gone may have expired at one node and not yet at another.
  case living
}

/// A node was told that a member is down.
package typealias DownReport = (time: Instant, node: Int, member: MemberID)

extension Cluster {
  package func bareTreeTime() throws -> Duration? { nil }

  package func stop(_ node: Int) { kill(node, .close) }

  package func name(of node: Int) -> String { id(of: node).name }

  /// The version that `node` holds of the member `name`; nil if it does not know it.
  func version(of name: String, at node: Int) -> Version? {
    read(node) { engine, _ in engine.version(of: name) }
  }

  /// Says whether `node` holds at least this version of the member `name`.
  func holds(_ version: Version, of name: String, at node: Int) -> Bool {
    self.version(of: name, at: node).map { $0 >= version } ?? false
  }

  /// The number of live members that a node knows, itself included.
  package func liveMemberCount(at node: Int) -> Int {
    read(node) { engine, _ in engine.liveMemberCount }
  }

  package func metrics(of node: Int) -> GossipMetrics { read(node) { engine, _ in engine.metrics } }

  /// What `node` knows of the member `name`; nil if that is nothing.
  package func member(_ name: String, at node: Int) -> Member? {
    read(node) { engine, now in engine.member(named: name, now: now) }
  }

  /// All members that a node knows, without their entries.
  func members(at node: Int) -> [Member] {
    read(node) { engine, now in engine.memberSummaries(now: now) }
  }

  /// Says whether all nodes hold the same, and as many members live as they are.
  func agree(_ nodes: [Int], on subject: Agreement) -> Bool {
    guard let first = nodes.first,
      nodes.allSatisfy({ liveMemberCount(at: $0) == nodes.count })
    else { return false }
    guard subject == .living else {
      let fingerprint = read(first) { engine, _ in engine.fingerprint }
      return nodes.allSatisfy { read($0) { engine, _ in engine.fingerprint } == fingerprint }
    }
    let living = members(at: first).filter(\.isLive)
    return nodes.dropFirst().allSatisfy { node in
      let others = members(at: node).filter(\.isLive)
      return zip(living, others).allSatisfy { $0.id == $1.id && $0.version == $1.version }
    }
  }
}

extension GossipConfiguration {
  /// What the options say of every node.
  package init(_ options: Options) {
    self.init()
    interval = options.interval
    memberExpiry = options.expiry
    push = options.push
  }
}
