import GrapevineHashing

/// Whether the cluster considers a member alive, down or left.
///
/// In a merge, `left` wins over `down`, and `down` wins over `alive`.
package enum MemberState: UInt8, Sendable, Comparable, CaseIterable {
  case alive = 0
  case down = 1
  case left = 2

  /// The code reserved for eviction by an operator; no release sends or accepts it yet.
  package static let reservedForEvicted: UInt8 = 3

  package static func < (first: MemberState, second: MemberState) -> Bool {
    first.rawValue < second.rawValue
  }
}

/// The replicated status of a member, which is a join-semilattice.
///
/// The higher incarnation wins. At equal incarnations the greater state wins, and the two sets of
/// suspecting observers are merged. Only the three observers with the lowest keys are kept. Merging
/// is commutative, associative and idempotent.
package struct MemberStatus: Sendable, Hashable {
  package static let suspectedByLimit = 3

  /// The status's sequence number; only the member itself raises it, in order to refute a
  /// suspicion.
  package var incarnation: UInt64
  /// The observers that suspect this member: at most three, in ascending order, without duplicates.
  package private(set) var suspectedBy: [MemberKey]
  package var state: MemberState

  package init(incarnation: UInt64 = 0, state: MemberState = .alive, suspectedBy: [MemberKey] = [])
  {
    self.incarnation = incarnation
    self.state = state
    self.suspectedBy = []
    for observer in suspectedBy { suspect(by: observer) }
  }

  package mutating func suspect(by observer: MemberKey) {
    guard let index = suspectedBy.firstIndex(where: { $0 >= observer }) else {
      if suspectedBy.count < Self.suspectedByLimit { suspectedBy.append(observer) }
      return
    }
    guard suspectedBy[index] != observer else { return }
    suspectedBy.insert(observer, at: index)
    if suspectedBy.count > Self.suspectedByLimit { suspectedBy.removeLast() }
  }

  /// Merges `other` into this status and returns whether anything changed.
  @discardableResult
  package mutating func merge(_ other: MemberStatus) -> Bool {
    let isOlder = other.incarnation < incarnation
    guard !isOlder || Mutation.acceptOlderIncarnation.isEnabled else { return false }
    let before = self
    if other.incarnation != incarnation {
      self = other
    } else {
      state = max(state, other.state)
      if Mutation.dropSuspectingObservers.isEnabled { suspectedBy = other.suspectedBy }
      for observer in other.suspectedBy { suspect(by: observer) }
    }
    return self != before
  }

  /// The hash of this status, which goes into the member's fingerprint contribution.
  package var hash: UInt64 {
    var hash = mix64(incarnation, UInt64(state.rawValue))
    for observer in suspectedBy { hash = mix64(hash, observer.rawValue) }
    return hash
  }

  /// The form of ``hash`` that digests carry: its upper 32 bits.
  package var shortHash: UInt32 { UInt32(truncatingIfNeeded: hash >> 32) }
}
