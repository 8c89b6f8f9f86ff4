public import GrapevineSharding
import GrapevineTransport

/// A sharder that tracks the members of a cluster, as returned by ``Node/attach(_:)``.
///
/// Each call uses the latest members that the node knows. By the time a watcher or observer is
/// notified of a change, the sharder reflects it. Members that have left or are down own nothing.
///
/// ```swift
/// let ring = node.attach(try HashRing(tokensPerNode: 256))
/// try await node.changeShardState(to: .participant)
/// let owner = try ring.owner(of: ShardKey("some-key"), for: .readWrite)
/// ```
public final class PeerSharder<Algorithm: Sharder>: Sendable where Algorithm.Peer == Peer {
  private struct State {
    var sharder: Algorithm
    var changeCount: UInt64?
  }

  private let peerPublisher: PeerPublisher
  private let state: Locked<State>
  /// The lock that one caller holds while it recomputes the placement, so that others wait.
  private let refreshLock: Locked<Bool> = Locked(false)

  init(_ sharder: sending Algorithm, peerPublisher: PeerPublisher) {
    self.peerPublisher = peerPublisher
    state = Locked(State(sharder: sharder))
    refresh()
  }

  /// A snapshot of the sharder with the current members; it doesn't track later changes.
  public var current: Algorithm {
    refresh()
    return state.withLock { $0.sharder }
  }

  /// The peers that own keys, sorted by the bytes of their names.
  public var peers: [Peer] { current.peers }

  /// The peer that owns `key`.
  ///
  /// - Throws: ``/GrapevineSharding/ShardingError/notEnoughNodes(needed:available:)`` until a node
  ///   has become a participant by ``Node/changeShardState(to:weight:timeout:)``.
  public func owner(
    of key: ShardKey,
    for operation: ShardOperation
  ) throws(ShardingError) -> Peer {
    refresh()
    return try state.withLock { (state) throws(ShardingError) in
      try state.sharder.owner(of: key, for: operation)
    }
  }

  /// The `count` distinct peers that own `key`, starting with the primary owner.
  ///
  /// - Throws: ``/GrapevineSharding/ShardingError/notEnoughNodes(needed:available:)`` if fewer than
  ///   `count` peers own keys, or ``/GrapevineSharding/ShardingError/negativeCount(_:)`` if `count`
  ///   is negative.
  public func owners(
    of key: ShardKey,
    count: Int,
    for operation: ShardOperation
  ) throws(ShardingError) -> [Peer] {
    refresh()
    return try state.withLock { (state) throws(ShardingError) in
      try state.sharder.owners(of: key, count: count, for: operation)
    }
  }

  /// The `count` distinct peers that own `key`, with regard to their zones.
  ///
  /// With `acrossZones`, no zone gets a second owner before each zone has one. The owners in `zone`
  /// come first, which doesn't change who the owners are.
  ///
  /// - Throws: As ``owners(of:count:for:)``.
  public func owners(
    of key: ShardKey,
    count: Int,
    for operation: ShardOperation,
    acrossZones: Bool = false,
    preferring zone: String? = nil
  ) throws(ShardingError) -> [Peer] {
    try current.owners(
      of: key,
      count: count,
      for: operation,
      acrossZones: acrossZones,
      preferring: zone
    )
  }

  /// A hash of everything that placement depends on.
  ///
  /// Nodes with the same fingerprint place every key on the same peers. It doesn't cover zones.
  ///
  /// - Complexity: O(number of peers).
  public var fingerprint: UInt64 { current.fingerprint }

  private func refresh() {
    guard isStale else { return }
    refreshLock.withLock { _ in
      guard isStale else { return }
      let latest = peerPublisher.snapshot()
      var sharder = state.withLock { $0.sharder }
      let owners = latest.peers.filter { $0.state != .viewer }
      if sharder.peers != owners { sharder.replacePeers(with: owners) }
      state.withLock { $0 = State(sharder: sharder, changeCount: latest.changeCount) }
    }
  }

  private var isStale: Bool {
    let count = peerPublisher.changeCount
    return state.withLock { $0.changeCount != count }
  }
}
