package import GrapevineCore
import GrapevineSharding

/// A live member of a lock ring, without its list of locks.
package struct RingMember: Hashable, Sendable {
  package let id: MemberID
  let address: Endpoint
  let zone: String?
  /// The member's weight, or nil for a viewer.
  let weight: Int?
  package let isLeaving: Bool
  package let isSelf: Bool
  /// The member's announcement header, or nil if its `valueSizeLimit` has no room for one.
  package let header: RingAnnouncement.Header?

  init(_ member: Member, header: RingAnnouncement.Header?) {
    id = member.id
    address = member.address
    zone = member.zone
    weight = member.weight
    isLeaving = member.isLeaving
    isSelf = member.isSelf
    self.header = header
  }

  var place: UInt64 { header?.place ?? 0 }
  var longestLoad: TimeAmount { .seconds(header?.loadSeconds ?? 0) }
  /// Whether the member's last load has failed, or was given up.
  package var failsToLoad: Bool { header?.loadChanges.isMultiple(of: 2) == false }

  /// Returns whether the member has finished a load since `earlier` that ends a failure or a stall.
  func hasRecovered(since earlier: RingMember) -> Bool {
    !failsToLoad
      && (header?.loadChanges != earlier.header?.loadChanges || longestLoad > earlier.longestLoad)
  }

  /// Returns the member as a peer, with its own role and weight.
  package func peer<Peer: RingPeer>() -> Peer { weighted(hasRoles: true).peer(zone: zone) }

  /// Returns the member with its effective role and weight.
  ///
  /// If `hasRoles` is false, every member that isn't leaving is a participant of equal weight.
  func weighted(hasRoles: Bool) -> WeightedMember {
    let weight = hasRoles ? weight : 100
    let state: PeerState = weight == nil ? .viewer : isLeaving ? .terminating : .participant
    return WeightedMember(
      id: id,
      address: address,
      state: state,
      weight: weight ?? 100,
      isSelf: isSelf
    )
  }
}
