public import Grapevine
import GrapevineCore
import GrapevineTransport

/// Runs a test with a cluster of real nodes on an in-memory network, then closes the nodes.
///
/// The nodes are named `node-1`, `node-2` and so on, and know each other when `body` begins. Their
/// timeouts are short: a crash is detected within about 100 ms.
///
/// - Parameters:
///   - size: The number of nodes to start with.
///   - configure: Changes the configuration of each node.
///   - body: The test.
/// - Returns: The result of `body`.
/// - Throws: The first of these errors that applies:
///   - `NodeError` if a node can't start or join.
///   - The error from `body`.
///   - ``TestClusterError`` if a program that was passed to ``TestCluster/run(_:)`` has thrown.
public func withTestCluster<Result>(
  size: Int,
  configure: @escaping @Sendable (inout Node.Configuration) -> Void = { _ in },
  _ body: (TestCluster) async throws -> Result
) async throws -> Result {
  let cluster = TestCluster(configure: configure)
  let result: Swift.Result<Result, any Error>
  do {
    try await cluster.startNodes(size)
    result = .success(try await body(cluster))
  } catch {
    result = .failure(error)
  }
  await cluster.shutDown()
  let value = try result.get()
  try cluster.checkPrograms()
  return value
}

/// A cluster of real nodes on an in-memory network.
///
/// A test can add nodes, crash them and partition the network.
public final class TestCluster: Sendable {
  private typealias Program = @Sendable (Node) async throws -> Void

  private struct State {
    var nodes: [Node] = []
    var startCount = 0
    var programs: [Program] = []
    var tasks: [(node: Node, task: Task<Void, Never>)] = []
    var failure: TestClusterError?
  }

  package let network: MemoryNetwork = MemoryNetwork()

  private let configure: @Sendable (inout Node.Configuration) -> Void
  private let state = Locked(State())

  fileprivate init(configure: @escaping @Sendable (inout Node.Configuration) -> Void) {
    self.configure = configure
  }

  /// The nodes that haven't crashed or left, in the order in which they started.
  public var nodes: [Node] { state.withLock { $0.nodes }.filter { $0.status == .active } }

  /// The running node with this name.
  ///
  /// - Throws: ``TestClusterError`` if there is none.
  public func node(named name: String) throws(TestClusterError) -> Node {
    if let node = nodes.first(where: { $0.name == name }) { return node }
    throw TestClusterError("no node named “\(name)” runs, only \(nodes.map(\.name))")
  }
}

// MARK: Nodes and programs

extension TestCluster {
  /// Starts one more node, and waits until it has joined the nodes that it can reach.
  ///
  /// Each program that was passed to ``run(_:)`` then starts on the new node.
  ///
  /// - Parameter name: The node's name, by default the next `node-N`. To restart a crashed node,
  ///   pass its name.
  /// - Returns: The node.
  /// - Throws: `NodeError` if the node can't start or join.
  @discardableResult
  public func add(named name: String? = nil) async throws -> Node {
    let (others, node) = (nodes, try startNode(named: name))
    try await introduce(node, to: others)
    state.withLock { state in
      for program in state.programs { start(program, on: node, &state) }
    }
    return node
  }

  /// Starts the first nodes, which all join one seed before any waits for the others.
  fileprivate func startNodes(_ count: Int) async throws {
    var started: [Node] = []
    for _ in 0..<max(0, count) {
      let node = try startNode(named: nil)
      try await introduce(node, to: started.prefix(1))
      started.append(node)
    }
    for (index, node) in started.enumerated() { try await introduce(node, to: started[..<index]) }
  }

  private func startNode(named name: String?) throws -> Node {
    let number = state.withLock { state in
      state.startCount += 1
      return state.startCount
    }
    var configuration = Node.Configuration(name: name ?? "node-\(number)")
    configuration.use(network)
    configuration.logSink = nil
    configuration.gossip.interval = .milliseconds(25)
    configuration.gossip.lockGrace = .milliseconds(25)
    configure(&configuration)
    let node = try Node(configuration)
    state.withLock { $0.nodes.append(node) }
    return node
  }

  /// Returns when a node and those of the others that it can reach list each other.
  private func introduce(_ node: Node, to others: some Sequence<Node>) async throws {
    for other in others where network.connects(node.address, other.address) {
      // A push is on its way, which costs less than a join.
      if node.lists(other), !other.lists(node) {
        _ = try? await other.waitForKeys([], of: node.name, timeout: .milliseconds(25))
      }
      guard !node.lists(other) || !other.lists(node) else { continue }
      do {
        try await node.join([other.address.description])
      } catch {
        if other.status == .active { throw error }
      }
    }
  }

  /// Runs `program` in a separate task on each node, including nodes that are added later.
  ///
  /// The task is cancelled when its node crashes, or when the test ends. If `program` throws before
  /// then, the test fails.
  public func run(_ program: @escaping @Sendable (Node) async throws -> Void) {
    let nodes = nodes
    state.withLock { state in
      state.programs.append(program)
      for node in nodes { start(program, on: node, &state) }
    }
  }

  private func start(_ program: @escaping Program, on node: Node, _ state: inout State) {
    let task = Task {
      do {
        try await program(node)
      } catch {
        guard node.status == .active else { return }
        let failure = TestClusterError(
          "the program on \(node.name) threw: \(error)",
          cause: error
        )
        self.state.withLock { $0.failure = $0.failure ?? failure }
      }
    }
    state.tasks.append((node, task))
  }

  func checkPrograms() throws(TestClusterError) {
    if let failure = state.withLock({ $0.failure }) { throw failure }
  }

  fileprivate func shutDown() async {
    for node in state.withLock({ $0.nodes }) { crash(node) }
    for (_, task) in state.withLock({ $0.tasks }) { await task.value }
    // A program may have captured the cluster.
    state.withLock { ($0.programs, $0.tasks) = ([], []) }
  }
}

// MARK: Faults

extension TestCluster {
  /// Stops a node without notifying the others, and cancels its programs and message handlers.
  public func crash(_ node: Node) {
    node.crash()
    for entry in state.withLock({ $0.tasks }) where entry.node === node { entry.task.cancel() }
  }

  /// Cuts `nodes` off from all other nodes, in both directions.
  ///
  /// The given nodes can still reach each other.
  public func cut(_ nodes: [Node]) {
    let addresses = Set(nodes.map(\.address))
    _ = network.cut(MemoryCut(near: addresses, far: nil, isOneWay: false))
  }

  /// Heals all cuts.
  public func heal() { network.healAll() }
}

extension Node {
  fileprivate func lists(_ other: Node) -> Bool {
    member(named: other.name).map { $0.id == other.id && $0.isLive } == true
  }
}
