public import GrapevineCore
import GrapevineHandOver
public import GrapevineSharding

/// A live member with the role and weight that determine which keys it owns.
public struct Peer: ShardPeer, Hashable, Sendable {
  /// The member's identity.
  public let id: MemberID
  /// The address at which others reach the member.
  public let address: Endpoint
  /// The member's role in placement.
  public let state: PeerState
  /// The member's share of the keys, in percent of the usual share.
  public let weight: Int
  /// Whether the member is the node that returned this peer.
  public let isSelf: Bool
  /// The member's zone; nil if it has none.
  public let zone: String?

  /// Creates a peer.
  public init(
    id: MemberID,
    address: Endpoint,
    state: PeerState,
    weight: Int = 100,
    isSelf: Bool = false,
    zone: String? = nil
  ) {
    self.id = id
    self.address = address
    self.state = state
    self.weight = weight
    self.isSelf = isSelf
    self.zone = zone
  }

  /// The member's name, which determines the keys that it owns.
  public var name: String { id.name }
}

extension Peer: RingPeer {}

extension Peer: CustomStringConvertible {
  /// The member's name.
  public var description: String { name }
}

extension Member {
  /// The member's role in placement.
  ///
  /// A participant is terminating once it has announced that it is leaving, or has left.
  public var shardState: PeerState {
    guard weight != nil else { return .viewer }
    return isLeaving || hasLeft ? .terminating : .participant
  }

  /// The member as a peer, or nil if it has left or is down and therefore owns nothing.
  var peer: Peer? {
    guard isLive else { return nil }
    return Peer(
      id: id,
      address: address,
      state: shardState,
      weight: weight ?? 100,
      isSelf: isSelf,
      zone: zone
    )
  }
}
