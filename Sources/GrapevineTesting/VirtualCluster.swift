@_exported public import GrapevineCore
import GrapevineSimulation

/// A simulated cluster in virtual time, for tests of code that uses membership and state.
///
/// The nodes run the production engine over a simulated network. Nothing sleeps: a minute of a
/// small cluster takes milliseconds. The same seed gives the same run, so you can repeat a failure.
/// Time passes only in the methods that run the cluster.
///
/// ```swift
/// let cluster = try VirtualCluster(["a", "b", "c"])
/// try cluster.converge()
/// try cluster["c"].crash()
/// try cluster.run(atMost: .seconds(10)) { try $0["a"].liveNames == ["a", "b"] }
/// ```
///
/// Use a cluster from one task at a time.
public final class VirtualCluster {
  /// The seed for all random choices that the network and the nodes make.
  public let seed: UInt64
  let simulation: Simulation
  private let configuration: GossipConfiguration
  private var indexByName: [String: Int] = [:]
  private var names: [String] = []
  private(set) var handlers: [VirtualHandlers] = []

  /// Starts a cluster in which all nodes immediately join the first one.
  ///
  /// - Parameters:
  ///   - names: The nodes' names, each unique and 1 to 255 bytes long.
  ///   - seed: The seed of all random choices.
  ///   - network: The properties of the network.
  ///   - configuration: The default settings, for nodes that don't get their own configuration.
  /// - Throws: ``VirtualClusterError`` with the code `nameInUse` if a name occurs twice, or
  ///   `invalidValue` if a name, a setting or a network property is invalid.
  public init(
    _ names: [String] = [],
    seed: UInt64 = 1,
    network: VirtualNetwork = VirtualNetwork(),
    configuration: GossipConfiguration = GossipConfiguration()
  ) throws(VirtualClusterError) {
    self.seed = seed
    self.configuration = configuration
    self.network = network
    let checks: [any Check.Type] = [
      LimitCheck.self, DeadlineCheck.self, ExitCheck.self, LockCheck.self,
    ]
    simulation = Simulation(seed: seed, conditions: try network.conditions(), checks: checks)
    simulation.eventHandler = { [unowned self] observed in
      guard case .message(let event) = observed.event else { return }
      handlers[observed.node].handle(event, at: observed.node, in: simulation)
    }
    for name in names { try start(name) }
  }

  /// The current properties of the network; change them with ``setNetwork(_:)``.
  public private(set) var network: VirtualNetwork

  /// Changes the properties of the network, without affecting packets that are already in flight.
  ///
  /// - Throws: ``VirtualClusterError`` for an invalid value.
  public func setNetwork(_ network: VirtualNetwork) throws(VirtualClusterError) {
    simulation.conditions = try network.conditions()
    self.network = network
  }
}

// MARK: Nodes

extension VirtualCluster {
  /// All nodes, in the order in which they were first started.
  public var nodes: [VirtualNode] {
    names.indices.map { VirtualNode(name: names[$0], index: $0, cluster: self) }
  }

  /// The node with this name.
  ///
  /// - Throws: ``VirtualClusterError`` if there is none.
  public subscript(_ name: String) -> VirtualNode {
    get throws(VirtualClusterError) {
      guard let index = indexByName[name] else {
        throw VirtualClusterError(.unknownNode, "no node “\(name)” was started; there are \(names)")
      }
      return VirtualNode(name: name, index: index, cluster: self)
    }
  }

  /// Starts a node, which joins the first running node if there is one.
  ///
  /// - Parameters:
  ///   - name: The node's name, which must be unique.
  ///   - zone: The node's zone; nil if it has none.
  ///   - configuration: The node's settings; nil for the cluster's default settings.
  ///   - seed: The name of the node to join. The new node keeps trying until that node answers.
  /// - Returns: The node.
  /// - Throws: ``VirtualClusterError`` with one of these codes:
  ///   - `invalidValue` if the name, the zone or a setting is invalid.
  ///   - `nameInUse` if a node with this name was already started.
  ///   - `unknownNode` if `seed` names no node.
  @discardableResult
  public func start(
    _ name: String,
    zone: String? = nil,
    configuration: GossipConfiguration? = nil,
    joining seed: String? = nil
  ) throws(VirtualClusterError) -> VirtualNode {
    guard 1...255 ~= name.utf8.count else {
      throw VirtualClusterError(.invalidValue, "a name has 1 to 255 bytes, not \(name.utf8.count)")
    }
    guard indexByName[name] == nil else {
      throw VirtualClusterError(.nameInUse, "“\(name)” was started; restart() starts it again")
    }
    var configuration = configuration ?? self.configuration
    do {
      if let zone { try configuration.check(zone: zone) }
      try configuration.validate()
    } catch {
      throw VirtualClusterError(.invalidValue, "\(error)")
    }
    // Trim the zone and the label, as a real node does.
    if let zone { configuration.zone = zone.trimmed }
    configuration.label = configuration.label?.trimmed
    let seedIndex = try seed.map { seed throws(VirtualClusterError) in try self[seed].index }
    let index = simulation.add(name: name, configuration: configuration)
    indexByName[name] = index
    names.append(name)
    handlers.append(VirtualHandlers())
    if let other = seedIndex ?? simulation.liveNodes.first(where: { $0 != index }) {
      simulation.addSeeds(index, [other])
      simulation.join(index, to: other)
    }
    return VirtualNode(name: name, index: index, cluster: self)
  }

  func indices(of names: [String]) throws(VirtualClusterError) -> [Int] {
    var found: [Int] = []
    for name in names { found.append(try self[name].index) }
    return found
  }
}

// MARK: Time

extension VirtualCluster {
  /// The virtual time since the cluster was created.
  public var elapsed: Duration { .nanoseconds(Int64(clamping: simulation.now.nanoseconds)) }

  /// Runs the cluster for `duration` of virtual time.
  ///
  /// - Throws: ``VirtualClusterError`` with the code `brokenPromise` if the engine violates an
  ///   invariant, which is a bug in this library.
  public func run(for duration: Duration) throws(VirtualClusterError) {
    do {
      try simulation.run(for: duration)
    } catch {
      throw VirtualClusterError(error)
    }
  }

  /// Runs the cluster until a condition holds.
  ///
  /// The condition is checked after each step of any node.
  ///
  /// - Parameters:
  ///   - duration: The virtual time after which the call gives up.
  ///   - condition: The condition; an error that it throws ends the run.
  /// - Returns: The virtual time that it took.
  /// - Throws: ``VirtualClusterError`` with the code `timeIsUp` if the condition doesn't hold in
  ///   time. The error's `reason` describes any difference between the nodes' states. Errors from
  ///   `condition` are rethrown.
  @discardableResult
  public func run(
    atMost duration: Duration,
    until condition: (VirtualCluster) throws -> Bool
  ) throws -> Duration {
    let start = simulation.now
    var isMet = try condition(self)
    var failure: (any Error)?
    if !isMet {
      do {
        _ = try simulation.run(deadline: start + duration) { [unowned self] _, _ in
          do {
            isMet = try condition(self)
          } catch {
            failure = error
          }
          return !isMet && failure == nil
        }
      } catch {
        throw VirtualClusterError(error)
      }
    }
    if let failure { throw failure }
    guard isMet else {
      throw VirtualClusterError(
        .timeIsUp,
        "after \(duration) the condition does not hold\(divergenceSuffix)"
      )
    }
    return Duration(simulation.now.since(start))
  }

  /// Runs the cluster until all running nodes know each other and have the same state.
  ///
  /// Nodes that have left do not count.
  ///
  /// - Returns: The virtual time that it took.
  /// - Throws: ``VirtualClusterError`` with the code `timeIsUp` if the nodes don't converge in
  ///   time. The error's `reason` describes any difference between the nodes' states.
  @discardableResult
  public func converge(within duration: Duration = .seconds(60)) throws -> Duration {
    try run(atMost: duration) { cluster in
      let live = cluster.simulation.liveNodes
      return cluster.simulation.isConverged()
        && live.allSatisfy { cluster.simulation.engine(at: $0).liveMemberCount == live.count }
    }
  }

  private var divergenceSuffix: String {
    simulation.isConverged() ? "" : "; " + simulation.describeDivergence()
  }
}

// MARK: Faults

extension VirtualCluster {
  /// A handle for a network cut, to pass to ``heal(_:)``.
  public struct Cut: Sendable, Hashable {
    let id: PartitionID
  }

  /// The direction in which a cut blocks traffic.
  public enum CutDirection: Sendable, Hashable {
    /// Traffic is blocked in both directions.
    case bothWays
    /// Traffic from the first nodes to the others is blocked; the other direction still works.
    case oneWay
  }

  /// Blocks traffic between some nodes and others.
  ///
  /// - Parameters:
  ///   - names: The nodes on one side.
  ///   - others: The nodes on the other side; nil for all others started so far.
  ///   - direction: Whether traffic from the other side still arrives.
  /// - Returns: The cut, to be passed to ``heal(_:)``.
  /// - Throws: ``VirtualClusterError`` for an unknown name.
  @discardableResult
  public func cut(
    _ names: [String],
    from others: [String]? = nil,
    _ direction: CutDirection = .bothWays
  ) throws(VirtualClusterError) -> Cut {
    let nearSide = try indices(of: names)
    let farSide =
      if let others {
        try indices(of: others)
      } else {
        simulation.nodeIndices.filter { !nearSide.contains($0) }
      }
    switch direction {
    case .bothWays: return Cut(id: simulation.partition(nearSide, from: farSide))
    case .oneWay: return Cut(id: simulation.partitionOneWay(from: nearSide, to: farSide))
    }
  }

  /// Heals one cut; other cuts remain.
  public func heal(_ cut: Cut) { simulation.heal(cut.id) }

  /// Heals all cuts.
  public func healAll() { simulation.healAll() }
}
