import GrapevineCore
import GrapevineSimulation
import GrapevineTrials

/// A faked misbehavior that is injected into a settled cluster, where its check must detect it.
struct Lie: Sendable, CustomStringConvertible {
  let check: String
  let description: String
  let plant: @Sendable (Simulation) throws -> Void

  init(
    _ check: any Guarantee.Type,
    _ description: String,
    _ plant: @escaping @Sendable (Simulation) throws -> Void
  ) {
    self.check = check.name
    self.description = description
    self.plant = plant
  }

  /// Creates five converged nodes that have run for a while without faults; node 1 has two keys.
  static func settledCluster() throws -> Simulation {
    let simulation = Simulation.cluster(5, seed: 61)
    try simulation.requireConvergence(within: .seconds(20))
    try simulation.set(1, "key", "first")
    try simulation.set(1, "other", "second")
    try simulation.requireConvergence(within: .seconds(10))
    try simulation.run(for: .seconds(35))
    return simulation
  }

  /// Injects the misbehavior into a new cluster, and returns the resulting violation, if any.
  func violation() throws -> Violation? {
    let simulation = try Self.settledCluster()
    do {
      try plant(simulation)
      return simulation.violation
    } catch let violation as Violation {
      return violation
    }
  }
}

extension Simulation {
  /// Builds a packet with a valid header from `node`, followed by `body`.
  func packet(_ kind: PacketKind, from node: Int = 1, body: [UInt8] = []) -> [UInt8] {
    var bytes: [UInt8] = []
    PacketHeader(kind: kind, label: 0, sender: MemberKey(engine(at: node).localID))
      .write(to: &bytes)
    return bytes + body
  }

  /// Builds a scheduled heartbeat from node 1 with the given fingerprint.
  func heartbeat(fingerprint: UInt64) -> [UInt8] {
    var body: [UInt8] = []
    Heartbeat(fingerprint: fingerprint, memberCount: 5, isScheduled: true).write(to: &body)
    return packet(.heartbeat, body: body)
  }

  /// Sends `node` a forged push with a status for `member`, and runs the checks.
  func forgeStatus(_ member: Int, _ status: MemberStatus, at node: Int) throws {
    checksFalsePositives = false
    let key = MemberKey(engine(at: member).localID)
    var body: [UInt8] = []
    PushHeader(hops: 1, arc: Arc(lower: key, upper: key)).write(to: &body)
    let head = Section.begin(key, in: &body)
    Section.write(identity: engine(at: member).localID, to: &body)
    Section.write(
      Section.StatusClaim(status: status, age: 0, endpoint: endpoint(of: member)),
      to: &body
    )
    Section.end(head, in: &body)
    inject(packet(.push, body: body), from: endpoint(of: 1), to: node)
    try run(for: .zero)
    try verify()
  }
}
