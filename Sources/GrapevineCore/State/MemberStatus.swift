import GrapevineHashing

/// What a cluster holds of a member's instance; the order of the cases is the order of their
/// strength.
package enum Verdict: UInt8, Sendable, Comparable, CaseIterable {
  case alive = 0
  case down = 1
  case left = 2

  /// A code kept for removal by an operator; no version yet sends or takes it.
  package static let reservedForEvicted: UInt8 = 3

  package static func < (first: Verdict, second: Verdict) -> Bool {
    first.rawValue < second.rawValue
  }
}

/// The replicated verdict on a member, a join-semilattice.
///
/// The higher incarnation wins. At equal incarnations the stronger verdict wins and the suspecting
/// observers unite, of whom the three smallest stay. Merging in any order, any number of times,
/// gives the same status.
package struct MemberStatus: Sendable, Hashable {
  package static let suspectedByLimit = 3

  /// Raised by the member itself alone, to refute.
  package var incarnation: UInt64
  /// The members that found this one silent: at most three, ascending, without repetition.
  package private(set) var suspectedBy: [MemberKey]
  package var verdict: Verdict

  package init(incarnation: UInt64 = 0, verdict: Verdict = .alive, suspectedBy: [MemberKey] = []) {
    self.incarnation = incarnation
    self.verdict = verdict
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

  /// Takes over what `other` adds; says whether anything changed.
  @discardableResult
  package mutating func merge(_ other: MemberStatus) -> Bool {
    let isOlder = other.incarnation < incarnation
    guard !isOlder || PlantedFault.acceptOlderIncarnation.isPlanted else { return false }
    let before = self
    if other.incarnation != incarnation {
      self = other
    } else {
      verdict = max(verdict, other.verdict)
      if PlantedFault.dropAccusers.isPlanted { suspectedBy = other.suspectedBy }
      for observer in other.suspectedBy { suspect(by: observer) }
    }
    return self != before
  }

  /// The part of a member's fingerprint that this status makes.
  package var hash: UInt64 {
    var hash = mix64(incarnation, UInt64(verdict.rawValue))
    for observer in suspectedBy { hash = mix64(hash, observer.rawValue) }
    return hash
  }

  /// ``hash`` as digests carry it.
  package var shortHash: UInt32 { Self.shorten(hash) }

  static func shorten(_ hash: UInt64) -> UInt32 { UInt32(truncatingIfNeeded: hash >> 32) }
}
