import GrapevineCore
import GrapevineHandOver
import GrapevineSimulation

/// Checks each grant against the leases and lost locks of all other processes.
///
/// Even a bug rarely produces two holders, so these checks also fail if a second holder was merely
/// possible.
struct MajorityChecks {
  /// The locks that workers compete for without a hand-over.
  static let locks: [LockID] = [LockID(rawValue: 1), LockID(rawValue: 2)]
  private static let stopPeriod: Duration = GossipConfiguration().interval

  /// Each process's last lease, on its own clock.
  private var terms: [Int: Range<Instant>] = [:]
  /// When the work under each lost lock must have stopped, on its process's clock.
  private var stops: [Int: [LockID: Instant]] = [:]

  mutating func recordProcessEnd(at node: Int) { (terms[node], stops[node]) = (nil, nil) }

  /// Records an event, and returns a description of the violation if it is one.
  mutating func handle(_ event: EngineEvent, at node: Int, in trial: HandOverTrial) -> String? {
    let simulation = trial.simulation
    switch event {
    case .detail(.leaseRenewed):
      terms[node] = simulation.read(node) { engine, _ in
        engine.leaseTerm(in: HandOverTrial.scope.id)
      }
      let locks = Self.locks + trial.ringKeys.map(\.lock)
      let shared = locks.first { simulation.holders(of: $0).count > 1 }
      return shared.map { "renewed its lease, and lock \($0.rawValue) has two holders" }
    case .lockLost(let id, _):
      let end = min(simulation.clockReading(of: node), terms[node]?.upperBound ?? .never)
      stops[node, default: [:]][id] = end + Self.stopPeriod
      return nil
    case .lockGranted(let id, let epoch):
      let age = simulation.read(node) { $1.since($0.promiseTime(of: id)) }
      for other in trial.members where other != node {
        let now = simulation.clockReading(of: other)
        if now < stops[other]?[id] ?? .zero {
          return "got lock \(id.rawValue) while the work of node \(other) is stopping"
        }
        // The other clock may run 15% faster.
        guard let term = terms[other], now.since(term.lowerBound) > age * 115 / 100,
          now < term.upperBound + Self.stopPeriod,
          simulation.read(other, { engine, _ in engine.knownEpoch(of: id) < epoch })
        else { continue }
        return "got lock \(id.rawValue) without the consent of node \(other), which has a lease"
      }
      return nil
    default: return nil
    }
  }
}
