package import GrapevineCore
import GrapevineSharding

/// A live member of a lock ring, without the locks that it lists.
package struct RingMember: Hashable, Sendable {
  package let id: MemberID
  let address: Endpoint
  /// Nil for a viewer.
  let weight: Int?
  package let isLeaving: Bool
  package let isSelf: Bool
  /// Nil for a release without hand-overs.
  package let header: RingAnnouncement.Header?

  init(_ member: Member, header: RingAnnouncement.Header?) {
    id = member.id
    address = member.address
    weight = member.weight
    isLeaving = member.isLeaving
    isSelf = member.isSelf
    self.header = header
  }

  /// The member with its role and weight.
  package func peer<Peer: RingPeer>() -> Peer { seat(hasRoles: true).peer() }

  /// Without `hasRoles`, all members that stay are participants of equal weight.
  func seat(hasRoles: Bool) -> Seat {
    let weight = hasRoles ? weight : 100
    let state: PeerState = weight == nil ? .viewer : isLeaving ? .terminating : .participant
    return Seat(id: id, address: address, state: state, weight: weight ?? 100, isSelf: isSelf)
  }
}
