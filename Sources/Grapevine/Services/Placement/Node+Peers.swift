import GrapevineCore
public import GrapevineSharding

/// The node's API for placement: its role and weight, sharders, and observers of the peer list.
extension Node {
  /// All live members as placement peers, including this node, sorted by name.
  ///
  /// The list includes viewers, although they own no keys.
  ///
  /// - Complexity: O(1), and O(n) for the first read after the list has changed.
  public var shardMembers: [Peer] { peerPublisher.snapshot().peers }

  /// The node's role in placement: `viewer`, `participant` or `terminating`.
  ///
  /// A node starts as a viewer, which owns no keys; see ``changeShardState(to:weight:timeout:)``.
  public var shardState: PeerState { localSummary.shardState }

  private var localSummary: Member {
    runtime.inspectEngine { engine, now in engine.localSummary(now: now) }
  }

  /// Returns a sharder that tracks the cluster, so that each call uses the current members.
  public func attach<Algorithm: Sharder>(
    _ sharder: Algorithm
  ) -> PeerSharder<Algorithm> where Algorithm.Peer == Peer {
    PeerSharder(sharder, peerPublisher: peerPublisher)
  }

  /// Changes the node's role in placement, and waits until all live members know.
  ///
  /// These changes are allowed:
  ///
  /// - A viewer can become a participant, which owns keys.
  /// - A participant can change its weight.
  /// - A participant can become terminating, to hand its keys over before it leaves. This is the
  ///   same as calling ``announceLeaving()``.
  ///
  /// A change of role can't be reversed, but a restarted node is a viewer again.
  ///
  /// The change takes effect on this node immediately. It remains in effect even if waiting for the
  /// other members fails or is cancelled.
  ///
  /// - Parameters:
  ///   - state: The new role.
  ///   - weight: The node's share of the keys as a participant, in percent of the usual share: 1 to
  ///     ``/GrapevineCore/Member/weightLimit``.
  ///   - timeout: The maximum time to wait for the other members.
  /// - Throws: ``NodeError`` with one of these codes:
  ///   - `invalidTransition` if the change of role isn't allowed. The cause is a
  ///     ``/GrapevineSharding/StateTransitionError``, and nothing has changed.
  ///   - `invalidChange` if the weight is out of range. Nothing has changed.
  ///   - Any code that ``waitForReplication(of:timeout:)`` throws, if the wait fails.
  public func changeShardState(
    to state: PeerState,
    weight: Int = 100,
    timeout: Duration = .seconds(10)
  ) async throws(NodeError) {
    guard 1...Member.weightLimit ~= weight else { throw .invalidWeight(weight) }
    if let reason = hub.endReason(name) { throw reason }
    let version: Version
    do {
      version = try runtime.withEngine { (engine, now) throws(NodeError) -> Version in
        do throws(StateTransitionError) {
          let own = engine.localSummary(now: now)
          let changesWeight = own.shardState == state && own.weight != weight
          if state != .participant || !changesWeight {
            try own.shardState.checkTransition(to: state)
          }
        } catch {
          throw NodeError(error)
        }
        defer { peerPublisher.recordChange() }
        do throws(StateError) {
          return state == .participant
            ? try engine.participate(weight: weight, now: now) : try engine.beginLeaving(now: now)
        } catch {
          throw NodeError(error, name: name)
        }
      }
    }
    peerPublisher.wake()
    log.write(.info, "changed state", ["to": state.description])
    guard liveMemberCount > 1 else { return }
    _ = try await replicate(upTo: version, timeout: timeout)
  }

  /// Calls `observer` whenever ``shardMembers`` changes from now on.
  @discardableResult
  public func observe(_ observer: some PeerObserver) -> PeerObservation {
    observePeers { observer.peersChanged($0) }
  }

  /// Calls `body` with the new list whenever ``shardMembers`` changes, until `body` returns false.
  ///
  /// See ``PeerObserver/peersChanged(_:)`` for the thread and the order of calls.
  @discardableResult
  public func observePeers(_ body: @escaping @Sendable ([Peer]) -> Bool) -> PeerObservation {
    let subscriber = PeerSubscriber(body)
    peerPublisher.add(subscriber)
    return PeerObservation(subscriber: subscriber, peerPublisher: peerPublisher)
  }

  /// An asynchronous sequence of ``shardMembers``: the current list first, then each new one.
  public var peerLists: PeerLists { PeerLists(peerPublisher: peerPublisher, hub: hub, node: name) }

  /// Waits until at least `count` members are live, this node included.
  ///
  /// Call it before the node acquires keys or locks. Otherwise the first node of a new cluster
  /// would acquire all of them.
  ///
  /// - Returns: The live members, as in ``shardMembers``.
  /// - Throws: ``NodeError`` with one of these codes:
  ///   - `sizeNotReached` if the timeout expires. The error's reason says how many members were
  ///     live.
  ///   - `nameTaken` or `closed` if the node has lost its name or been closed.
  ///   - `cancelled` if the task is cancelled.
  @discardableResult
  public func waitForSize(
    _ count: Int,
    timeout: Duration = .seconds(60)
  ) async throws(NodeError) -> [Peer] {
    let lists = peerLists
    let peers: [Peer]? = await loop.run(atMost: timeout) {
      for await peers in lists where peers.count >= count { return peers }
      return nil
    }
    if let peers { return peers }
    guard !Task.isCancelled else { throw .cancelled(name) }
    if let reason = hub.endReason(name) { throw reason }
    throw NodeError(
      .sizeNotReached,
      value: "\(count)",
      reason: "waited for \(count) members, found \(liveMemberCount), this node included, "
        + "within \(timeout.readable)"
    )
  }
}

extension NodeError {
  fileprivate init(_ error: StateTransitionError) {
    self.init(
      .invalidTransition,
      value: error.to.description,
      reason: error.description,
      cause: error
    )
  }

  fileprivate static func invalidWeight(_ weight: Int) -> NodeError {
    NodeError(
      .invalidChange,
      value: "\(weight)",
      reason: "a weight must be 1 to \(Member.weightLimit) percent"
    )
  }
}
