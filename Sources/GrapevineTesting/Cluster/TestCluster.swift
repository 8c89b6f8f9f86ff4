public import Grapevine
import GrapevineCore
import GrapevineTransport

/// Runs a test with a cluster of real nodes on a ``MemoryNetwork``, and closes them afterwards.
///
/// The nodes are named `node-1`, `node-2` and so on, and know each other when `body` begins. Their
/// timeouts are short: a crash is found within about a tenth of a second.
///
/// - Parameters:
///   - size: The number of nodes to start with.
///   - configure: Changes the configuration of each node.
///   - body: The test.
/// - Returns: What `body` returns.
/// - Throws: What `body` throws, or else the first error of a program of ``TestCluster/run(_:)``.
public func withTestCluster<Result>(
  size: Int,
  configure: @escaping @Sendable (inout Node.Configuration) -> Void = { _ in },
  _ body: (TestCluster) async throws -> Result
) async throws -> Result {
  let cluster = TestCluster(configure: configure)
  let result: Swift.Result<Result, any Error>
  do {
    for _ in 0..<max(0, size) { try await cluster.add() }
    result = .success(try await body(cluster))
  } catch {
    result = .failure(error)
  }
  await cluster.end()
  let value = try result.get()
  try cluster.checkPrograms()
  return value
}

/// Real nodes in memory, which a test can crash, cut off and add.
public final class TestCluster: Sendable {
  private typealias Program = @Sendable (Node) async throws -> Void

  private struct State {
    var nodes: [Node] = []
    var startCount = 0
    var programs: [Program] = []
    var tasks: [(node: Node, task: Task<Void, Never>)] = []
    var failure: TestClusterError?
  }

  /// The network, for cuts in one direction and for connections of your own.
  public let network = MemoryNetwork()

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
  /// Starts one more node, waits until it has joined, and runs the programs on it.
  ///
  /// - Parameter name: Its name; that of a crashed node restarts it. By default the next `node-N`.
  /// - Returns: The node.
  /// - Throws: `NodeError` if it can't start or join.
  @discardableResult
  public func add(named name: String? = nil) async throws -> Node {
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
    let (node, others) = (try Node(configuration), nodes)
    state.withLock { $0.nodes.append(node) }
    // Both sides of a join know each other when it returns.
    for other in others { try await node.join([other.address.description]) }
    state.withLock { state in
      for program in state.programs { start(program, on: node, &state) }
    }
    return node
  }

  /// Runs `program` on each node in a task of its own, on nodes that are added later too.
  ///
  /// The task is cancelled when its node crashes, or when the test ends. If it throws before that,
  /// the test fails.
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

  fileprivate func end() async {
    for node in state.withLock({ $0.nodes }) { crash(node) }
    for (_, task) in state.withLock({ $0.tasks }) { await task.value }
  }
}

// MARK: Faults

extension TestCluster {
  /// Stops a node without a word to the others, and cancels its programs.
  public func crash(_ node: Node) {
    node.close()
    for entry in state.withLock({ $0.tasks }) where entry.node === node { entry.task.cancel() }
  }

  /// Cuts `nodes` off from all others, in both directions; they still reach each other.
  public func cut(_ nodes: [Node]) {
    let addresses = Set(nodes.map(\.address))
    _ = network.base.cut(MemoryCut(near: addresses, far: nil, isOneWay: false))
  }

  /// Ends all cuts.
  public func heal() { network.healAll() }
}
