import GrapevineCore
import GrapevineHandOver
import GrapevineRequests

// Renders lock rings and elections as the JSON of `/locks`.
extension ClusterView {
  /// The locks and leaderships of one member across all rings.
  struct Holdings {
    /// The elections that the member leads.
    var elections: [String] = []
    /// The number of locks that the member holds outside elections.
    var lockCount = 0
  }

  static func holdings(in rings: [RingMonitor.Ring]) -> [MemberID: Holdings] {
    var holdings: [MemberID: Holdings] = [:]
    for ring in rings {
      for (index, member) in ring.history.members.enumerated() {
        let count = ring.history.heldCount(at: index)
        if let election = ring.election, count > 0 {
          holdings[member.id, default: Holdings()].elections.append(election)
        } else {
          holdings[member.id, default: Holdings()].lockCount += count
        }
      }
    }
    return holdings
  }

  func writeLocks(to json: inout JSONWriter) {
    let shown = rings.filter { !$0.history.members.isEmpty }
      .sorted { ($0.name ?? "", $0.scope.digits) < ($1.name ?? "", $1.scope.digits) }
    json.add("node", engine.localID.name)
    json.add("time", date)
    json.add("rings", each: shown) { write($1, to: &$0) }
    writeMajorities(to: &json)
  }

  func writeMajorities(to json: inout JSONWriter) {
    json.add("connectivity", report.connectivity.rawValue)
    json.add("isInMinority", report.locks.isInMinority)
    json.add("majorities", each: report.locks.majorities) { json, status in
      json.add("ring", status.ring)
      json.add("election", Node.election(ofRing: status.ring))
      json.add("state", status.state.rawValue)
      json.add("majorityOf", status.majorityOf)
      json.add("votes", status.voteCount)
      json.add("needed", status.quorum)
      json.add("voters", status.voterCount)
      json.add("mistakes", each: status.mistakes) { json, mistake in
        json.add("reason", mistake.description)
        json.add("fix", mistake.fix)
      }
      let warnings = [
        status.crowdedZone.map { ($0.reason, $0.fix) }, status.obstacle.map { ($0.reason, $0.fix) },
      ]
      json.add("warnings", each: warnings.compactMap(\.self)) { json, warning in
        json.add("reason", warning.0)
        json.add("fix", warning.1)
      }
    }
  }

  private func write(_ ring: RingMonitor.Ring, to json: inout JSONWriter) {
    let members = ring.history.members
    let names = Dictionary(ring.knownKeys.map { ($0.lock, $0.name) }) { first, _ in first }
    let locks = ring.history.locks(including: names.map(\.key), now: now)
    json.add("name", ring.name)
    json.add("id", ring.scope.digits)
    json.add("election", ring.election)
    json.add("shardCount", ring.shardCount)
    json.add("isMember", ring.membership != nil)
    json.add("members", each: Array(members.indices)) { json, index in
      json.add("name", members[index].id.name)
      json.add("state", members[index].stateName(lockCount: ring.history.heldCount(at: index)))
      json.add("lockCount", ring.history.heldCount(at: index))
      json.add("listsAll", members[index].header?.isTruncated == false)
    }
    json.add("keys", each: locks) { json, lock in
      let next = lock.holders.dropFirst().first ?? lock.next
      json.add("key", names[lock.id])
      json.add("id", String(lock.id.rawValue, radix: 16))
      json.add("state", lock.holders.isEmpty ? "unheld" : next == nil ? "held" : "moving")
      json.add("holder", lock.holders.first.map { members[$0].id.name })
      json.add("next", next.map { members[$0].id.name })
      json.add("since", lock.since.map { date - min(date, now.since($0).wholeMilliseconds) })
    }
  }
}

extension RingMonitor.Ring {
  fileprivate var election: String? { name.flatMap(Node.election(ofRing:)) }

  /// The number of shards, or zero if the ring isn't known to be a service.
  fileprivate var shardCount: Int {
    Int(history.members.compactMap(\.header?.shardCount).max() ?? 0)
  }

  /// The keys whose names are known; announcements only carry hashes.
  ///
  /// An election's only key is the election's name.
  fileprivate var knownKeys: [RingKey] {
    guard let name else { return [] }
    if let election { return [RingKey(election, prefix: name)] }
    guard shardCount > 0 else { return membership?.keys() ?? [] }
    return (0..<shardCount).map { RingKey(ShardRequest.name(ofShard: $0, in: name), prefix: name) }
  }
}

extension RingMember {
  fileprivate func stateName(lockCount: Int) -> String {
    if isLeaving { return "leaving" }
    if header?.isWithdrawn == true { return "stopped" }
    if failsToLoad { return "failing" }
    if lockCount > 0, header?.shardCount != 0, header?.loadSeconds == 0 { return "loading" }
    return header?.isReady == false ? "waiting" : "ready"
  }
}
