public import GrapevineCore
import GrapevineSimulation

/// A handle for a node of a ``VirtualCluster``.
///
/// The handle stays valid when the node crashes and restarts.
public struct VirtualNode {
  /// The node's name.
  public let name: String
  let index: Int
  let cluster: VirtualCluster

  init(name: String, index: Int, cluster: VirtualCluster) {
    self.name = name
    self.index = index
    self.cluster = cluster
  }

  var simulation: Simulation { cluster.simulation }
}

// MARK: State

extension VirtualNode {
  /// The node's identity; each restart has a higher generation.
  public var id: MemberID { simulation.engine(at: index).localID }

  /// Sets `key` to `value`.
  ///
  /// - Returns: The version of the node's state after the change.
  /// - Throws: ``VirtualClusterError`` if the node is not running or the change is invalid.
  @discardableResult
  public func set(_ key: String, _ value: String) throws(VirtualClusterError) -> Version {
    try update([.set(key, to: value)])
  }

  /// Deletes `key`.
  ///
  /// - Returns: The version of the node's state after the change.
  /// - Throws: ``VirtualClusterError`` if the node is not running.
  @discardableResult
  public func delete(_ key: String) throws(VirtualClusterError) -> Version {
    try update([.delete(key: key)])
  }

  /// Applies all changes atomically.
  ///
  /// - Returns: The version of the node's state after the changes.
  /// - Throws: ``VirtualClusterError`` if the node is not running or a change is invalid.
  @discardableResult
  public func update(_ changes: [Change]) throws(VirtualClusterError) -> Version {
    try requireRunning()
    do {
      return try simulation.update(index, changes)
    } catch {
      throw VirtualClusterError(.invalidValue, "\(name): \(error)")
    }
  }

  /// All members as this node sees them, itself included, sorted by name.
  ///
  /// For a node that is not running, this is its last view.
  public var members: [Member] { simulation.members(of: index) }

  /// The names of the members that this node considers live, itself included, sorted.
  public var liveNames: [String] { members.filter(\.isLive).map(\.name) }

  /// Returns this node's view of the member `name`; nil if the member is unknown.
  public func member(named name: String) -> Member? { simulation.member(named: name, at: index) }

  /// Returns the value that the member `name` has for `key`, as seen by this node, or nil.
  public func text(of key: String, member name: String) -> String? {
    simulation.engine(at: index).entry(key, of: name)?.text
  }

  /// The node's most recent events about other members, at most 4,096.
  public var events: [Event] {
    simulation.events(of: index).compactMap { observed in
      if case .member(let event) = observed.event { event } else { nil }
    }
  }

  /// The protocol counters of the node's current process.
  public var counters: GossipMetrics { simulation.engine(at: index).metrics }
}

// MARK: Lifecycle

extension VirtualNode {
  /// Whether the node's process exists, even if it is paused.
  public var isAlive: Bool { simulation.state(of: index).isAlive }

  /// Kills the process without notifying other nodes.
  ///
  /// - Throws: ``VirtualClusterError`` if there is no process.
  public func crash() throws(VirtualClusterError) {
    guard isAlive else { throw notRunning() }
    simulation.crash(index, .process)
  }

  /// Kills the process and its host, so connection attempts time out instead of being refused.
  ///
  /// - Throws: ``VirtualClusterError`` if there is no process.
  public func crashHost() throws(VirtualClusterError) {
    guard isAlive else { throw notRunning() }
    simulation.crash(index, .host)
  }

  /// Restarts the node after a crash, with a higher generation and no state.
  ///
  /// The node then joins another running node, if there is one.
  ///
  /// - Throws: ``VirtualClusterError`` if the process still exists.
  public func restart() throws(VirtualClusterError) {
    guard !isAlive else {
      throw VirtualClusterError(.stillRunning, "“\(name)” runs; crash() it first")
    }
    simulation.restart(index, generation: id.generation + 1)
    guard let other = simulation.liveNodes.first(where: { $0 != index }) else { return }
    simulation.addSeeds(index, [other])
    simulation.join(index, to: other)
  }

  /// Makes the node leave the cluster; its process continues until ``crash()``.
  ///
  /// - Throws: ``VirtualClusterError`` if the node is not running.
  public func leave() throws(VirtualClusterError) {
    try requireRunning()
    guard !simulation.hasLeft(index) else { return }
    simulation.leave(index)
  }

  /// Suspends the process, as `SIGSTOP` does.
  ///
  /// - Throws: ``VirtualClusterError`` if the node is not running.
  public func pause() throws(VirtualClusterError) {
    try requireRunning()
    simulation.pause(index)
  }

  /// Resumes a paused process.
  ///
  /// - Throws: ``VirtualClusterError`` if the node is not paused.
  public func resume() throws(VirtualClusterError) {
    guard simulation.state(of: index) == .paused else {
      throw VirtualClusterError(.notPaused, "“\(name)” does not sleep")
    }
    simulation.resume(index)
  }

  func requireRunning() throws(VirtualClusterError) {
    guard simulation.state(of: index) == .running else { throw notRunning() }
  }

  private func notRunning() -> VirtualClusterError {
    let state = simulation.state(of: index) == .paused ? "sleeps" : "has crashed"
    return VirtualClusterError(.notRunning, "“\(name)” \(state)")
  }
}

extension VirtualNode: CustomStringConvertible {
  /// The node's name.
  public var description: String { name }
}
