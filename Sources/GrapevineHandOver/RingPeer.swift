package import GrapevineCore
package import GrapevineSharding

/// The peer type that a ring's sharders use for its members.
package protocol RingPeer: ShardPeer {
  var id: MemberID { get }

  init(id: MemberID, address: Endpoint, state: PeerState, weight: Int, isSelf: Bool, zone: String?)
}

/// A ring member with its effective role and weight; its zone doesn't affect a ring.
package struct WeightedMember: RingPeer, Equatable {
  package let id: MemberID
  let address: Endpoint
  package let state: PeerState
  package let weight: Int
  let isSelf: Bool

  package init(
    id: MemberID,
    address: Endpoint,
    state: PeerState,
    weight: Int,
    isSelf: Bool,
    zone _: String? = nil
  ) {
    self.id = id
    self.address = address
    self.state = state
    self.weight = weight
    self.isSelf = isSelf
  }

  package var name: String { id.name }

  func peer<Peer: RingPeer>(zone: String?) -> Peer {
    Peer(id: id, address: address, state: state, weight: weight, isSelf: isSelf, zone: zone)
  }
}

/// A sharder whose peer type is erased, since a generic hand-over would be slow.
protocol RingSharder: Sendable {
  var fingerprint: UInt64 { get }

  mutating func replaceMembers(with members: [WeightedMember])
  func owner(of key: ShardKey) -> MemberID?
  func forEachOwner(of key: ShardKey, _ body: (MemberID) -> Bool)
}

struct SharderAdapter<Peer: RingPeer>: RingSharder {
  var sharder: any Sharder<Peer>

  var fingerprint: UInt64 { sharder.fingerprint }

  mutating func replaceMembers(with members: [WeightedMember]) {
    // All members must find the same owners, so a ring hides zones from the program's sharder.
    sharder.replacePeers(with: members.map { $0.peer(zone: nil) as Peer })
  }

  func owner(of key: ShardKey) -> MemberID? { try? sharder.owner(of: key, for: .readWrite).id }

  func forEachOwner(of key: ShardKey, _ body: (MemberID) -> Bool) {
    sharder.forEachOwner(of: key, for: .readWrite) { body($0.id) }
  }
}
