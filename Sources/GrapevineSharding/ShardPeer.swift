/// A node that may own shard keys.
///
/// Names must be unique by their UTF-8 bytes. If two peers have the same name, the first is used.
public protocol ShardPeer: Sendable {
  /// The peer's name, which determines the keys that it owns.
  var name: String { get }
  /// The peer's role in sharding.
  var state: PeerState { get }
  /// The peer's relative share of keys, in percent of the default share; 100 by default.
  ///
  /// Values are clamped to the range 1 to 10,000. If all peers have the weight 100, placement
  /// matches ckit's. ``Multiprobe`` ignores weights.
  var weight: Int { get }
  /// The peer's zone; nil by default. Peers without a zone count as one further zone.
  var zone: String? { get }
}

extension ShardPeer {
  /// The default weight, 100.
  public var weight: Int { 100 }
  /// No zone.
  public var zone: String? { nil }
}

/// An error from looking up an owner or creating a sharder.
public enum ShardingError: Error, Hashable, Sendable {
  /// Fewer peers are eligible than were requested.
  case notEnoughNodes(needed: Int, available: Int)
  /// A negative number of owners was requested.
  case negativeCount(Int)
  /// The number of tokens is not from 1 to ``HashRing/tokenLimit``.
  case invalidTokenCount(Int)
  /// The load limit is below 100 percent of the average.
  case invalidLoadLimit(percent: Int)
}

extension ShardingError: CustomStringConvertible {
  /// A description of the error, including the offending value.
  public var description: String {
    switch self {
    case .notEnoughNodes(needed: _, available: 0):
      "no member is a participant, and only participants own keys: call "
        + "`node.changeShardState(to: .participant)` on each node that is to own some"
    case .notEnoughNodes(let needed, let available):
      "not enough nodes: need at least \(needed), have \(available); viewers don't count"
    case .negativeCount(let count): "\(count) owners were asked for: the number can't be negative"
    case .invalidTokenCount(let count):
      "\(count) tokens per node: must be 1 to \(TokenLimit.perNode)"
    case .invalidLoadLimit(let percent):
      "a load limit of \(percent) % of the average: must be 100 % or more"
    }
  }
}

enum TokenLimit {
  static let perNode = 65_536
}
