/// The state of this node in a ring of the engine's locks, for logs, metrics and the status page.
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
  /// This node's `majorityOf`; nil for default locks.
  package var majorityOf: Int?
  package var voterCount: Int = 0
  /// The number of votes in the latest round.
  package let voteCount: Int
  /// The number of votes that a round needs.
  package var quorum: Int = 0
  package var mistakes: [Mistake] = []
  package var crowdedZone: CrowdedZone?
  /// Why default locks have no lease; nil unless the state is `missing`.
  package var obstacle: Obstacle?
  /// Whether `minorityWait` is over, so that the node takes locks without a lease.
  package var goesOn: Bool = false
  /// Whether the latest round has failed, or can no longer succeed.
  let isAtRisk: Bool
}

extension MajorityStatus {
  package enum Obstacle: Sendable, Hashable {
    case missingVoters([String])
    case searching
    case minority
    /// Enough voters answer, but too late.
    case delay

    package var reason: String {
      switch self {
      case .missingVoters(let names): "these voters don't answer: \(names.joined(separator: ", "))"
      case .searching: "the node hasn't found its cluster"
      case .minority: "too many members don't answer"
      case .delay: "the votes have come too late"
      }
    }

    package var fix: String {
      switch self {
      case .missingVoters, .minority:
        "restore their hosts or the network; if they are gone for good, run `grapevine recover`"
      case .searching:
        "start most of its seeds, and list this node among them; if they are gone for good, "
          + "run `grapevine recover`"
      case .delay: "find out why the process was paused, or why the network is slow"
      }
    }
  }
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
