import GrapevineCore
import GrapevineMaps
package import GrapevineSimulation

/// A seeded simulation of a shared map under partitions, wrong clocks, kills and rollouts.
///
/// Members write throughout each episode. After it, the faults end, and all must agree.
package final class MapTrial {
  package struct Report: Sendable, Hashable {
    package var writes: Int = 0
    package var acknowledged: Int = 0
    package var loads: Int = 0
    package var kills: Int = 0
    package var absences: Int = 0
    /// The absences during which the others dropped tombstones.
    package var compactions: Int = 0
    package var fingerprint: UInt64 = 0
  }

  enum Guarantee: String {
    case agreement = "once faults end, all members have the same map"
    case durability = "no acknowledged write is lost, and no deleted key returns"
    case order = "a write beats those that its writer has seen, and no key goes back"
    case lifetime = "an entry ends after its time to live"
    case progress = "a member loads the map, and then comes to rest"
  }

  let simulation: Simulation
  let rules: MapRules
  var random: Xoshiro256
  var ledger: MapLedger = MapLedger()
  var report: Report = Report()
  /// The users whose processes haven't ended, oldest first.
  var users: [SimulatedMapUser] = []
  /// The nodes that are cut off from most members, or paused.
  var away: [Int] = []
  /// The snapshots that members have stored.
  var snapshots: [[UInt8]] = []
  private let keys: [String]

  package init(seed: UInt64, trace: Trace? = nil) {
    random = Xoshiro256(seed: seed ^ 0x4D61_7073)
    let conditions = NetworkConditions(latencyLimit: 20_000, lossOdds: (1, 3), &random)
    simulation = Simulation(seed: seed, conditions: conditions, checking: .limits, trace: trace)
    (simulation.checksFalsePositives, simulation.eventLogLimit) = (false, 0)
    var rules = MapRules(name: "m", GossipConfiguration())
    (rules.tombstoneLimit, rules.settlingSeconds) = (2 << random.index(4), 20)
    rules.pageSize = 64 << random.index(8)
    if random.chance(1, outOf: 4) { rules.lifetime = .seconds(random.number(in: 10...200)) }
    self.rules = rules
    keys = (0..<4 << random.index(5)).map { "k\($0)" }
  }

  package func run() throws(Violation) -> Report {
    simulation.eventHandler = { [unowned self] in handle($0.event, at: $0.node) }
    try start()
    for _ in 0..<2 + random.index(4) {
      try runEpisode()
      try settle()
    }
    addUser()
    try settle()
    report.fingerprint = simulation.completeFingerprint()
    return report
  }

  /// Lets time pass while members write.
  func work(for time: TimeAmount) throws(Violation) {
    let end = simulation.now.advanced(by: time)
    while simulation.now < end {
      for user in users { user.resume() }
      write(by: users[random.index(users.count)])
      try simulation.run(for: Duration(random.time(below: .milliseconds(400))))
    }
  }

  func write(by user: SimulatedMapUser) {
    let key = keys[random.index(keys.count)]
    let size = random.chance(1, outOf: 20) ? 5_000 : 0
    let value: [UInt8]? =
      random.chance(2, outOf: 5) ? nil : "\(report.writes)".utf8 + Array(repeating: 0, count: size)
    var write: MapLedger.Write?
    let isAway = away.contains(user.node)
    let ticket = user.call { replica, now in
      let change = try replica.write(value, to: key, now: now)
      guard case .set(_, let bytes, _) = change, let record = MapRecord(bytes) else { return [] }
      if user.seen[key].map({ $0 >= record }) == true { fail(.order, user.node, "loses \(key)") }
      write = MapLedger.Write(key: key, record: record, time: simulation.now, isAway: isAway)
      write.map { ledger.add($0) }
      return [change]
    }
    guard let ticket, let write else { return }
    report.writes += 1
    user.waits[ticket] = write
  }

  private func handle(_ event: EngineEvent, at node: Int) {
    guard let user = users.first(where: { $0.node == node }) else { return }
    switch event {
    case .member(let event): user.handle(event)
    case .generationRaised(let id): user.handle(.up(id))
    case .replicationFinished(let ticket, missing: []):
      guard var write = user.waits.removeValue(forKey: ticket) else { return }
      write.isAway = write.isAway || away.contains(node)
      ledger.acknowledge(write)
      report.acknowledged += 1
    default: break
    }
  }
}

// MARK: Checks

extension MapTrial {
  /// Checks a member after each of its steps.
  func check(_ user: SimulatedMapUser) {
    guard let replica = user.replica, replica.isLoaded else { return }
    for key in keys {
      guard let record = replica.content[NameKey(name: key)] else {
        user.seen[key] = user.seen[key].map { MapRecord(stamp: $0.stamp, value: nil) }
        continue
      }
      if record.value != nil, user.seen[key].map({ record < $0 }) == true {
        fail(.order, user.node, "has an earlier value of \(key) again")
      }
      user.seen[key] = max(record, user.seen[key] ?? record)
    }
    guard let debt = user.debt.take() else { return }
    report.loads += 1
    check(user, has: debt)
  }

  private func check(_ user: SimulatedMapUser, has required: [String: MapLedger.Write]) {
    // A newcomer's clock is late by a trip or a repair, and all clocks drift.
    let slack = TimeAmount.seconds(5)
    let mayEndUntil = rules.lifetime.map { simulation.now.advanced(by: slack) - $0 } ?? .zero
    for key in keys {
      let record = user.replica?.content[NameKey(name: key)]
      if let least = required[key],
        let objection = ledger.objection(to: record, least: least, mayEndUntil: mayEndUntil)
      {
        fail(.durability, user.node, "\(key) \(objection)")
      }
      if let record, let time = ledger.time(of: record, key), record.value != nil,
        time.advanced(by: 2 * slack) < mayEndUntil
      {
        fail(.lifetime, user.node, "still has \(key)")
      }
    }
  }

  /// Waits without writes until all members agree, and checks what they have.
  func settle() throws(Violation) {
    func values(of user: SimulatedMapUser) -> [[UInt8]?] {
      keys.map { user.replica?.content[NameKey(name: $0)]?.value }
    }
    var calmCount = 0
    for _ in 0..<1_200 where calmCount < 10 {
      for user in users { user.resume() }
      try simulation.run(for: .milliseconds(100))
      let agrees = users.allSatisfy { $0.isLoaded && values(of: $0) == values(of: users[0]) }
      calmCount = agrees && simulation.isConverged() ? calmCount + 1 : 0
    }
    if let user = users.first(where: { !$0.isLoaded }) { fail(.progress, user.node, "never loads") }
    if calmCount < 10 { fail(.agreement, users[0].node, "differs from another member") }
    ledger.endAbsence(horizon: users[0].replica?.content.horizon ?? 0)
    away = []
    for user in users { check(user, has: ledger.required) }
    try simulation.run(for: .milliseconds(1))
    if let violation = simulation.violation { throw violation }
  }

  func fail(_ guarantee: Guarantee, _ node: Int, _ detail: String) {
    simulation.fail(guarantee, node, detail)
  }
}
