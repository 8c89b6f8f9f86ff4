package import GrapevineCore

/// The interface through which scenarios drive a cluster, whether simulated or on real sockets.
///
/// Nodes are numbered in start order. The number of a stopped node is not reused.
package protocol Cluster: AnyObject {
  var now: Instant { get }

  /// Starts a node without joining it to the cluster, and returns its number.
  func start(_ name: String) throws -> Int
  /// Kills a node immediately.
  ///
  /// A node that was killed with `.silence` can still be killed with `.close` later.
  func kill(_ node: Int, _ kind: KillMode)
  /// Makes all `nodes` join through `member` simultaneously, and returns without waiting.
  func join(_ nodes: [Int], through member: Int)
  /// Makes a node leave, and returns without waiting for the other nodes to notice.
  func leave(_ node: Int)
  /// Changes a node's own keys, and returns the version of the last change.
  @discardableResult
  func update(_ node: Int, _ changes: [Change]) throws -> Version
  /// The writes that the cluster performs on time while it sleeps, measures times or observes.
  var workload: Workload? { get set }

  /// Returns the ID of the node's current instance, or of its last one if it has stopped.
  func id(of node: Int) -> MemberID
  /// Calls `body` with the node's engine and the current time on the node's clock.
  func read<Result>(_ node: Int, _ body: (borrowing Engine, Instant) -> Result) -> Result
  /// Returns the node's metrics in Prometheus text format, or nil if this cluster exports none.
  func prometheusText(of node: Int) -> String?
  /// Returns the bytes that the node has sent to other zones, with the headers of IP and UDP.
  func crossingBytes(of node: Int) -> Int
  /// Measures how long it takes to forward one raw UDP packet to every node along a tree.
  ///
  /// Returns nil if the cluster has no UDP sockets.
  func measureRawPacketTree() throws -> Duration?
  /// Starts collecting ``downReports`` from the nodes that start after this call.
  func recordDownReports()
  /// Every `down` event that a node has emitted.
  var downReports: [DownReport] { get }
  /// Starts collecting the entries of other members that arrive at `nodes`.
  func recordArrivals(at nodes: [Int])
  /// Returns the arrivals since the last call, oldest first.
  func drainArrivals() -> [Arrival]
  /// Starts a new measurement period for ``packetPeak(of:)``.
  func resetPacketPeaks()
  /// Returns the highest number of packets that any of `nodes` sent in one second, or nil if
  /// unknown.
  func packetPeak(of nodes: [Int]) -> Int?
  /// Partitions the network so that no traffic passes between the sides.
  func split(_ sides: [[Int]])
  /// Drops traffic from each source to its target, and leaves the reverse direction intact.
  func cutOneWay(_ links: [(source: Int, target: Int)])
  /// Removes all partitions and one-way cuts.
  func heal()
  /// Limits the link of each present and future node, in each direction.
  ///
  /// - Throws: an error if the cluster has no control over its links.
  func limitLinks(to speed: LinkSpeed) throws
  /// Errors from background operations, such as failed joins.
  var problems: [String] { get }

  /// The polling error of each call to ``measureTimes(of:since:limit:_:until:)``, in milliseconds.
  ///
  /// Each value is an upper bound on the error of the longest time that the call measured. The
  /// array is empty if the cluster measures exact times.
  var pollingErrors: [Double] { get }

  /// Waits for `duration`, and calls `onProgress` periodically.
  func sleep(_ duration: Duration, _ onProgress: () -> Void) throws

  /// Waits until `isReached` is true for each of `nodes`, or until `limit` has passed since
  /// `begin`.
  ///
  /// - Returns: For each node, the time from `begin` until `isReached` became true, or nil if it
  ///   timed out.
  func measureTimes(
    of nodes: [Int],
    since begin: Instant,
    limit: Duration,
    _ onProgress: (_ reachedCount: Int) -> Void,
    until isReached: (Int) -> Bool
  ) throws -> [Duration?]

  /// Calls `visit` repeatedly for each running node, until `end` or until `visit` returns false.
  ///
  /// A simulated cluster visits a node whenever its state may have changed. A real cluster polls at
  /// short intervals.
  func observe(until end: Instant, _ visit: (_ node: Int) -> Bool) throws
}

/// How a node is killed.
package enum KillMode: String, Sendable, CaseIterable {
  /// Like a host failure: the node stops responding.
  case silence
  /// Like a process crash: the host refuses packets and connections.
  case close
}

/// The part of the cluster state that nodes must agree on.
enum AgreementScope {
  case everything
  /// Only live members, because a departed member may expire on one node earlier than on another.
  case liveMembers
}

/// A `down` event that `node` emitted for `member`.
package typealias DownReport = (time: Instant, node: Int, member: MemberID)

/// An entry of the member `owner` that `node` has stored.
package typealias Arrival = (time: Instant, node: Int, owner: String, key: String, version: Version)

extension Cluster {
  package func measureRawPacketTree() throws -> Duration? { nil }

  package func stop(_ node: Int) { kill(node, .close) }

  package func name(of node: Int) -> String { id(of: node).name }

  /// Returns the version of `node`'s replica of the member `name`, or nil if the member is unknown.
  func version(of name: String, at node: Int) -> Version? {
    read(node) { engine, _ in engine.version(of: name) }
  }

  /// Returns whether `node`'s replica of the member `name` is at `version` or later.
  func hasVersion(_ version: Version, of name: String, at node: Int) -> Bool {
    self.version(of: name, at: node).map { $0 >= version } ?? false
  }

  /// Returns the number of live members that a node knows, including itself.
  package func liveMemberCount(at node: Int) -> Int {
    read(node) { engine, _ in engine.liveMemberCount }
  }

  package func metrics(of node: Int) -> GossipMetrics { read(node) { engine, _ in engine.metrics } }

  /// Returns `node`'s view of the member `name`, or nil if the member is unknown.
  package func member(_ name: String, at node: Int) -> Member? {
    read(node) { engine, now in engine.member(named: name, now: now) }
  }

  /// Returns all members that a node knows, without their entries.
  func members(at node: Int) -> [Member] {
    read(node) { engine, now in engine.memberSummaries(now: now) }
  }

  /// Returns whether all `nodes` have the same state and each sees `nodes.count` live members.
  func agree(_ nodes: [Int], on scope: AgreementScope) -> Bool {
    guard let first = nodes.first,
      nodes.allSatisfy({ liveMemberCount(at: $0) == nodes.count })
    else { return false }
    guard scope == .liveMembers else {
      let fingerprint = read(first) { engine, _ in engine.fingerprint }
      return nodes.allSatisfy { read($0) { engine, _ in engine.fingerprint } == fingerprint }
    }
    let liveMembers = members(at: first).filter(\.isLive)
    return nodes.dropFirst().allSatisfy { node in
      let others = members(at: node).filter(\.isLive)
      return zip(liveMembers, others).allSatisfy { $0.id == $1.id && $0.version == $1.version }
    }
  }
}

extension GossipConfiguration {
  /// Creates the configuration that the command-line options specify for every node.
  package init(_ options: Options) {
    self.init()
    interval = options.interval
    memberExpiry = options.expiry
    push = options.push
  }
}
