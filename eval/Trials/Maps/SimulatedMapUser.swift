import GrapevineCore
import GrapevineMaps
import GrapevineSimulation

/// Drives one process's ``MapReplica`` in virtual time, as the library's task does.
final class SimulatedMapUser {
  let node: Int
  private(set) var replica: MapReplica?
  /// The writes that wait for their confirmation.
  var waits: [ReplicationTicket: MapLedger.Write] = [:]
  /// What the map must have once it is loaded; nil after that.
  var debt: [String: MapLedger.Write]?
  /// The greatest record that the replica has held for each key.
  var seen: [String: MapRecord] = [:]
  var hasEnded: Bool = false
  private unowned let trial: MapTrial
  private let wallMicroseconds: UInt64
  /// The changed keys by member; nil stands for all keys.
  private var changes: [String: Set<String>?] = [:]
  private var wakesAt: Instant = .never

  init(node: Int, wallMicroseconds: UInt64, trial: MapTrial) {
    (self.node, self.wallMicroseconds, self.trial) = (node, wallMicroseconds, trial)
    debt = trial.ledger.required
  }

  private var simulation: Simulation { trial.simulation }
  var isLoaded: Bool { replica?.isLoaded == true }
  var isActive: Bool {
    !hasEnded && simulation.state(of: node) == .running && simulation.isMember(node)
  }

  /// Whether a call may go on, because the node has found its cluster and isn't cut off.
  private var hasCluster: Bool {
    simulation.mutate(node) { engine, _ in (try? engine.checkMembers()) != nil }
  }

  private var isSearching: Bool { simulation.read(node) { $0.connectivity(now: $1) == .searching } }

  /// Opens the map if that is still due, and catches up after a pause.
  func resume() {
    guard isActive else { return }
    if replica == nil, hasCluster, !isSearching {
      simulation.read(node) { engine, now in
        replica = MapReplica(trial.rules, wallMicroseconds: wallMicroseconds, now: now)
        for name in engine.memberNames { changes[name] = .some(nil) }
      }
    } else if wakesAt >= simulation.now {
      return
    }
    step()
  }

  func handle(_ event: Event) {
    switch event {
    case .keySet(let id, let entry): changes[id.name, default: []]?.insert(entry.key)
    case .keyDeleted(let id, let key, _): changes[id.name, default: []]?.insert(key)
    default: changes[event.member.name] = .some(nil)
    }
    wake(after: trial.random.time(below: .milliseconds(3)))
  }

  /// Records a change of this node's own status.
  func reloadOwnKeys() { handle(.up(simulation.read(node) { engine, _ in engine.localID })) }

  /// Makes the changes of a call, and returns the ticket of their confirmation.
  func call(_ make: (inout MapReplica, Instant) throws -> [Change]) -> ReplicationTicket? {
    guard isActive, isLoaded, hasCluster else { return nil }
    step()
    let now = simulation.read(node) { $1 }
    guard var copy = replica.take() else { return nil }
    let changes = try? make(&copy, now)
    replica = consume copy
    guard let changes, let version = publish(changes) else { return nil }
    step()
    return simulation.mutate(node) {
      $0.beginReplicationWait(upTo: version, deadline: $1 + .seconds(10), now: $1)
    }
  }

  private func publish(_ update: [Change]) -> Version? {
    let name = simulation.read(node) { engine, _ in engine.localID.name }
    for change in update {
      switch change {
      case .set(let key, _, _), .delete(let key): changes[name, default: []]?.insert(key)
      }
    }
    return try? simulation.update(node, update)
  }

  private func wake(after time: TimeAmount) {
    let time = simulation.now.advanced(by: time)
    guard time < wakesAt, replica != nil else { return }
    wakesAt = time
    simulation.schedule(at: time) { [weak self] _ in if self?.wakesAt == time { self?.step() } }
  }

  private func step() {
    guard isActive, replica != nil else { return }
    var now = Instant.zero
    for round in 1... {
      let update: [Change]? = simulation.read(node) { engine, reading in
        now = reading
        for (name, keys) in exchange(&changes, with: [:]).sorted(by: { $0.key < $1.key }) {
          read(keys, of: name, in: engine, now: now)
        }
        return replica?.advance(to: now, isOutweighed: engine.isOutweighed)
      }
      guard let update, !update.isEmpty, publish(update) != nil else { break }
      guard round < 10 else { return trial.fail(.progress, node, "keeps publishing") }
    }
    _ = replica?.takeChangedKeys()
    trial.check(self)
    if wakesAt <= simulation.now { wakesAt = .never }
    guard let deadline = replica?.nextDeadline, deadline != .never else { return }
    if deadline <= now { trial.fail(.progress, node, "has a deadline in the past") }
    wake(after: deadline.since(now) + .microseconds(100))
  }

  private func read(_ keys: Set<String>?, of name: String, in engine: Engine, now: Instant) {
    guard let member = engine.member(named: name, now: now),
      let snapshot = engine.entrySnapshot(of: member.id)
    else {
      replica?.forget(name, now: now)
      return
    }
    let entries = keys?.sorted().map(snapshot.entry) ?? member.entries
    replica?.read(entries, isWhole: keys == nil, of: member, now: now)
  }
}
