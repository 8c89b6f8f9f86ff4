/// The state of this node in a majority ring, for logs, metrics and the status page.
package struct MajorityStatus: Sendable, Hashable {
  package enum State: String, Sendable {
    /// The node has only just entered the ring, and has had no lease yet.
    case starting
    case reached
    case missing
  }

  /// A setting that voids the guarantee of a single holder.
  package enum Mistake: Sendable, Hashable {
    case tooManyVoters(Int)
    case otherSize(Int, at: MemberID)
    case otherInterval(at: MemberID)
    /// The member has joined the ring without `majorityOf`.
    case noMajority(at: MemberID)
  }

  /// A zone with so many voters that no majority is left without it.
  package struct CrowdedZone: Sendable, Hashable {
    package let name: String

    package var reason: String { "losing the zone \(name) would leave no majority" }
    package var fix: String { "run more than half of majorityOf in the other zones" }
  }

  /// The ring's prefix.
  package let ring: String
  package let state: State
  /// This node's `majorityOf`.
  package let size: Int
  /// The number of votes in the latest round.
  package let voteCount: Int
  /// The number of votes that a round needs.
  package let quorum: Int
  package let mistakes: [Mistake]
  package let crowdedZone: CrowdedZone?
  /// Whether the latest round has failed, or can no longer succeed.
  let isAtRisk: Bool
}

extension MajorityStatus.Mistake: CustomStringConvertible {
  package var description: String {
    switch self {
    case .tooManyVoters(let count): "\(count) members vote, which is more than majorityOf"
    case .otherSize(let size, let member): "\(member) has a different majorityOf, \(size)"
    case .otherInterval(let member): "\(member) has a different gossip interval"
    case .noMajority(let member): "\(member) takes locks without a majority"
    }
  }

  /// What the operator should do.
  package var fix: String {
    switch self {
    case .tooManyVoters(let count):
      "raise majorityOf (--majority-of) to at least \(count) on every member, or run fewer members"
    case .otherSize: "give every member the same majorityOf (--majority-of)"
    case .otherInterval: "give every member the same gossip.interval"
    case .noMajority: "give that member majorityOf (--majority-of)"
    }
  }
}
