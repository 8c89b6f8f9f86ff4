/// A deliberate bug for mutation testing, used to show that the tests would catch it.
///
/// Mutations are compiled only with the `PlantedFaults` trait.
package enum Mutation: String, CaseIterable, Sendable {
  case skipCompactionCheck = "skip-compaction-check"
  case skipSnapshotCheck = "skip-snapshot-check"
  case forgetBase = "forget-base"
  case forgetSectionEnd = "forget-section-end"
  case sendPartialSnapshots = "offer-partial-snapshots"
  case keepDeletedKey = "keep-deleted-key"
  case acceptOlderIncarnation = "accept-older-incarnation"
  case dropSuspectingObservers = "drop-accusers"
  case trustSingleSuspicion = "believe-one-accuser"
  case suspectWithoutProbe = "accuse-unasked"
  case trustReset = "trust-reset"
  case trustProxy = "trust-proxy"
  case neverRefute = "never-refute"
  case neverDeclareDown = "never-judge"
  case ignoreMemberTombstones = "forget-graves"
  case acceptOlderGeneration = "accept-older-generation"
  case neverExpire = "never-expire"
  case neverCloseStream = "never-close-stream"
  case keepRelays = "keep-relays"
  case overfillPackets = "overfill-packets"
  case countUnconfirmedReplica = "spread-unasked"
  case ignoreDetectorDeadlines = "sleep-late"
  case keepOldTimeToLive = "keep-old-time-to-live"
  case lockForgetsGrants = "lock-forgets-grants"
  case lockDropsOnReport = "lock-drops-on-report"
  case lockIgnoresGrace = "lock-ignores-grace"
  case lockWaitsForOwner = "lock-waits-for-owner"
  case lockStandsInImmediately = "lock-stands-in-at-once"
  case lockIgnoresMinority = "lock-ignores-minority"
  case lockSkipsDrain = "lock-skips-drain"
  case lockKeepsStaleList = "lock-keeps-stale-list"
  case majorityVotesAtOnce = "majority-votes-at-once"
  case majorityLeaverVotes = "majority-leaver-votes"
  case majorityNeedsHalf = "majority-needs-half"
  case majorityAcceptsLateVotes = "majority-accepts-late-votes"
  case majorityListsNobody = "majority-lists-nobody"
  case majorityOmitsVoters = "majority-omits-voters"
  case majorityForgetsEarly = "majority-forgets-early"
  case majorityCountsFromReply = "majority-counts-from-reply"
  case majorityOutlastsLease = "majority-outlasts-lease"
  case majorityClaimsWithoutLease = "majority-claims-without-lease"
  case majorityReusesRound = "majority-reuses-round"
  case majorityTrustsDown = "majority-trusts-down"
  case majorityKeepsClaim = "majority-keeps-claim"
  case majorityKeepsEpoch = "majority-keeps-epoch"
  case majoritySkipsStop = "majority-skips-stop"
  case majoritySkipsPreVote = "majority-never-probes"
  case rosterSkipsOldSet = "roster-skips-old-set"
  case rosterSkipsNewSet = "roster-skips-new-set"
  case rosterIgnoresTie = "roster-ignores-tie"
  case rosterDropsAtOnce = "roster-drops-at-once"
  case rosterCountsOutLate = "roster-counts-out-late"
  case rosterTrustsRest = "roster-trusts-rest"
  case rosterSkipsListed = "roster-skips-listed"
  case rosterDropsEpoch = "roster-drops-epoch"
  case seedsMayBeSilent = "seeds-may-be-silent"
  case messageWaitsForSlowest = "message-waits-for-slowest"
  case messageIgnoresCongestion = "message-ignores-congestion"
  case serviceShedsSlowCalls = "service-sheds-slow-calls"
  case serviceNeverSheds = "service-never-sheds"
  case serviceRepeatsCalls = "service-repeats-calls"
  case serviceDeniesTimeouts = "service-denies-timeouts"
  case serviceOutlastsUnload = "service-outlasts-unload"
  case serviceSkipsDrain = "service-skips-drain"
  case serviceIgnoresTurns = "service-ignores-turns"
  case loadNeverShares = "load-never-shares"
  case loadNeverDetaches = "load-never-detaches"

  /// A description of the bug.
  package var reason: String {
    switch self {
    case .skipCompactionCheck: "a section is applied although it lacks deletions the replica needs"
    case .skipSnapshotCheck: "a snapshot is applied although the replica is newer"
    case .forgetBase: "a section is applied although the replica has not reached its base version"
    case .forgetSectionEnd: "a complete section does not advance the replica to its last version"
    case .sendPartialSnapshots: "an incomplete replica sends snapshots"
    case .keepDeletedKey: "a tombstone does not delete the key on a replica"
    case .acceptOlderIncarnation: "a member status of an earlier incarnation replaces a later one"
    case .dropSuspectingObservers: "merging member statuses loses suspecting observers"
    case .trustSingleSuspicion: "one suspecting observer is enough to declare a member down"
    case .suspectWithoutProbe: "a silent member is suspected before it is probed"
    case .trustReset: "a liveness connection that is reset counts as the end of a process"
    case .trustProxy: "a liveness connection through a proxy is kept"
    case .neverRefute: "a node does not refute suspicions about itself"
    case .neverDeclareDown: "suspected members are never declared down"
    case .ignoreMemberTombstones: "a member joins again although its tombstone forbids it"
    case .acceptOlderGeneration: "a previous instance replaces a later one"
    case .neverExpire: "dead members never expire"
    case .neverCloseStream: "streams have no deadline"
    case .keepRelays: "indirect probes and inquiries for others are never dropped"
    case .overfillPackets: "delta packets exceed their size limit"
    case .countUnconfirmedReplica: "a wait for replication counts a member that was only asked"
    case .ignoreDetectorDeadlines: "the next deadline ignores what is due for members"
    case .keepOldTimeToLive: "a key set without a time to live keeps its old one"
    case .lockForgetsGrants: "a node doesn't tell a holder that it held the lock later"
    case .lockDropsOnReport: "a node drops its locks at any report that it is down"
    case .lockIgnoresGrace: "a longer suspicionGrace doesn't protect locks through pauses"
    case .lockWaitsForOwner: "nobody stands in for a ready owner that doesn't take its key"
    case .lockStandsInImmediately: "stand-ins take held keys while their owner is starting"
    case .lockIgnoresMinority: "a node that is cut off founds a roster"
    case .lockSkipsDrain: "a lost lock is free while its work is still stopping"
    case .lockKeepsStaleList: "a blocked program goes on listing its lost locks"
    case .majorityVotesAtOnce: "a new member votes without waiting"
    case .majorityLeaverVotes: "a leaving member goes on voting"
    case .majorityNeedsHalf: "a round needs one vote less than a majority"
    case .majorityAcceptsLateVotes: "a round stays open for the length of a lease"
    case .majorityListsNobody: "a vote doesn't list the other askers"
    case .majorityOmitsVoters: "a claim doesn't wait for the voters themselves"
    case .majorityForgetsEarly: "a voter forgets an asker when its lease ends"
    case .majorityCountsFromReply: "a lease counts from the last vote"
    case .majorityOutlastsLease: "a new lease revives the locks of an expired one"
    case .majorityClaimsWithoutLease: "a claim starts without a lease"
    case .majorityReusesRound: "a claim relies on a round that began before it"
    case .majorityTrustsDown: "a claim doesn't wait for a member that is declared down"
    case .majorityKeepsClaim: "a node agrees to a claim and keeps its own"
    case .majorityKeepsEpoch: "a claim keeps its epoch when an awaited lease ends"
    case .majoritySkipsStop: "a lost lock is free at once"
    case .majoritySkipsPreVote: "a node that hears no votes stays listed"
    case .messageWaitsForSlowest: "broadcasts keep to the pace of the slowest member"
    case .messageIgnoresCongestion: "a sender has no congestion window"
    case .serviceShedsSlowCalls: "a server limits its handlers as soon as one is slow"
    case .serviceNeverSheds: "a server ignores overload"
    case .serviceRepeatsCalls: "a caller repeats a request whose handler has failed"
    case .serviceDeniesTimeouts: "a request that has timed out counts as not handled"
    case .serviceOutlastsUnload: "a shard admits requests during its unload"
    case .serviceSkipsDrain: "a move doesn't wait for running requests"
    case .serviceIgnoresTurns: "a key's requests overlap despite ordersKeys"
    case .loadNeverShares: "each change has a push of its own, however busy the cluster is"
    case .loadNeverDetaches: "a node with a full link stays in the trees"
    default: rosterReason
    }
  }

  private var rosterReason: String {
    switch self {
    case .rosterSkipsOldSet: "a round needs only the newest set of voters"
    case .rosterSkipsNewSet: "a round needs only the oldest set of voters"
    case .rosterIgnoresTie: "any half of the voters is enough"
    case .rosterDropsAtOnce: "old voters are dropped while their leases may run"
    case .rosterCountsOutLate: "a node counts voters out without a lease"
    case .rosterTrustsRest: "half of the remaining voters are enough"
    case .rosterSkipsListed: "counting out forgets the listed members"
    case .rosterDropsEpoch: "a node ignores the voters' highest epoch"
    case .seedsMayBeSilent: "a node founds a cluster although most seeds are silent"
    default: rawValue
    }
  }

  #if PlantedFaults
    /// The mutation enabled in this process, which must be set before anything else runs.
    nonisolated(unsafe) package static var current: Mutation?
  #endif

  /// Whether this mutation is enabled in this process.
  @inline(__always)
  package var isEnabled: Bool {
    #if PlantedFaults
      unsafe Self.current == self
    #else
      false
    #endif
  }
}
