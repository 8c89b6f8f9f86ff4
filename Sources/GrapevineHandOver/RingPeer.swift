package import GrapevineCore
package import GrapevineSharding

/// The type by which a ring's sharders know its members.
package protocol RingPeer: ShardPeer {
  var id: MemberID { get }

  init(id: MemberID, address: Endpoint, state: PeerState, weight: Int, isSelf: Bool)
}

/// A member with the role and weight that count in its ring.
package struct Seat: RingPeer, Equatable {
  package let id: MemberID
  let address: Endpoint
  package let state: PeerState
  package let weight: Int
  let isSelf: Bool

  package init(id: MemberID, address: Endpoint, state: PeerState, weight: Int, isSelf: Bool) {
    self.id = id
    self.address = address
    self.state = state
    self.weight = weight
    self.isSelf = isSelf
  }

  package var name: String { id.name }

  func peer<Peer: RingPeer>() -> Peer {
    Peer(id: id, address: address, state: state, weight: weight, isSelf: isSelf)
  }
}

/// A sharder without its type of peers, which would make the whole hand-over generic and slow.
protocol RingSharder: Sendable {
  var fingerprint: UInt64 { get }

  mutating func replaceSeats(with seats: [Seat])
  func owner(of key: ShardKey) -> MemberID?
  func forEachOwner(of key: ShardKey, _ body: (MemberID) -> Bool)
}

struct SharderAdapter<Peer: RingPeer>: RingSharder {
  var sharder: any Sharder<Peer>

  var fingerprint: UInt64 { sharder.fingerprint }

  mutating func replaceSeats(with seats: [Seat]) {
    sharder.replacePeers(with: seats.map { $0.peer() as Peer })
  }

  func owner(of key: ShardKey) -> MemberID? { try? sharder.owner(of: key, for: .readWrite).id }

  func forEachOwner(of key: ShardKey, _ body: (MemberID) -> Bool) {
    sharder.forEachOwner(of: key, for: .readWrite) { body($0.id) }
  }
}
