/// Injects unusual but legal engine behavior during simulations, to exercise rare paths and repair
/// code.
///
/// Every ``Site`` injects behavior that a real node could also show, given different timing,
/// different limits or a different order of events. As in FoundationDB's BUGGIFY, each run enables
/// some of the sites, and each enabled site fires at random.
package struct InjectedFaults: Sendable {
  package enum Site: String, CaseIterable, Sendable {
    /// Each member gets only the minimum share of the space in a delta packet.
    case shortShares = "short-shares"
    /// A reply is limited to one packet, however much the peer lacks.
    case singlePacket = "single-packet"
    /// A delta requests a stream although it would fit into packets.
    case eagerStream = "eager-stream"
    /// A stream sends a whole snapshot although the missing entries would be enough.
    case eagerSnapshot = "eager-snapshot"
    /// A delta lists members in random order.
    case randomRotation = "jumpy-rotation"
    /// A digest is limited to a few fingerprints.
    case coarseDigest = "coarse-digest"
    /// A digest gets no reply.
    case ignoredDigest = "mute-digest"
    /// A push is not forwarded to all of its branches.
    case prunedPush = "pruned-push"
    /// A stream is aborted while it still has data to send.
    case brokenStream = "broken-stream"
    /// An inbound stream is refused as if the limit had been reached.
    case busyListener = "busy-listener"
    /// A node raises its incarnation although it is not suspected.
    case needlessRefutation = "needless-refutation"
    /// An observer suspects a member that it heard from recently.
    case spuriousSuspicion = "hasty-accusation"
    /// A credible report that a member is down is challenged anyway.
    case needlessChallenge = "doubted-verdict"
    /// Outdated observer rings stay in use for another interval.
    case staleRings = "late-rings"
    /// An owner drops its tombstones immediately.
    case earlyCompaction = "hasty-compaction"
    /// A wait for replication asks members that it has already asked.
    case repeatedVersionRequest = "forgetful-spread"
    /// A catch-up stream starts although only one member's state differs.
    case eagerCatchUp = "eager-catch-up"

    /// The site fires once in this many calls on average; more disruptive sites fire less often.
    package var rarity: UInt64 {
      switch self {
      case .shortShares, .randomRotation, .coarseDigest, .eagerSnapshot, .repeatedVersionRequest,
        .needlessChallenge, .eagerCatchUp:
        4
      case .singlePacket, .eagerStream, .ignoredDigest, .prunedPush, .busyListener, .staleRings,
        .earlyCompaction:
        8
      case .brokenStream: 16
      case .needlessRefutation, .spuriousSuspicion: 64
      }
    }
  }

  private var sites: UInt32 = 0
  private var random = Xoshiro256(seed: 0)
  private var counts: [Int] = []

  /// Creates a value with no sites enabled, the default for every engine.
  package init() {}

  package init(sites: [Site], seed: UInt64) {
    for site in sites { self.sites |= Self.bit(of: site) }
    random = Xoshiro256(seed: seed)
    counts = [Int](repeating: 0, count: Site.allCases.count)
  }

  /// Disables a site.
  package mutating func disable(_ site: Site) {
    sites &= ~Self.bit(of: site)
  }

  /// Returns how often a site has fired.
  package func count(of site: Site) -> Int {
    counts.isEmpty ? 0 : counts[Self.index(of: site)]
  }

  /// Returns whether the fault at `site` fires on this call.
  @inline(__always)
  mutating func fires(at site: Site) -> Bool {
    sites == 0 ? false : firesAtRandom(site)
  }

  private mutating func firesAtRandom(_ site: Site) -> Bool {
    guard sites & Self.bit(of: site) != 0, random.chance(1, outOf: site.rarity) else {
      return false
    }
    counts[Self.index(of: site)] += 1
    return true
  }

  private static func index(of site: Site) -> Int { Site.allCases.firstIndex(of: site) ?? 0 }
  private static func bit(of site: Site) -> UInt32 { 1 << UInt32(index(of: site)) }
}
