import Grapevine
import Logging
import ServiceLifecycle
import ServiceLifecycleTestKit
import Testing

@testable import GrapevineServiceLifecycle

/// Tests of `NodeService` in a service group.
@Suite(.timeLimit(.minutes(1))) struct NodeServiceTests {
  private struct NotPrepared: Error {}

  /// A service that precedes the node in the group, and must get to drain on shutdown.
  private struct Server: Service {
    let drained: @Sendable () -> Void

    func run() async throws {
      try await gracefulShutdown()
      try Task.checkCancellation()
      drained()
    }
  }

  /// A service whose shutdown exceeds the group's time limit.
  private struct SlowServer: Service {
    func run() async throws {
      try? await gracefulShutdown()
      try? await Task.sleep(for: .seconds(600))
    }
  }

  private func makeGroup(
    _ services: any Service...,
    limit: Duration? = nil
  ) -> ServiceGroup {
    let logger = Logger(label: "group") { _ in SilentHandler() }
    var configuration = ServiceGroupConfiguration(services: services, logger: logger)
    configuration.maximumGracefulShutdownDuration = limit
    return ServiceGroup(configuration: configuration)
  }

  /// Returns whether both nodes see each other as live.
  ///
  /// One direction isn't enough: a node that knows no member yet can't announce that it leaves.
  private func knowEachOther(_ first: Node, _ second: Node) -> Bool {
    first.liveMemberCount == 2 && second.liveMemberCount == 2
  }

  private func isClosed(_ node: Node) -> Bool {
    do {
      try node.set("is", "open")
      return false
    } catch {
      return error.code == .closed
    }
  }

  /// Collects the departure events of the member `name`, until it has left or is down.
  private func end(of name: String, in events: EventStream) async -> [Event] {
    var told: [Event] = []
    for await case .event(let event) in events {
      switch event {
      case .leaving(let id) where id.name == name: told.append(event)
      case .left(let id) where id.name == name, .down(let id) where id.name == name:
        return told + [event]
      default: break
      }
    }
    return told
  }

  @Test func `a viewer drains like any other node when the group shuts down`() async throws {
    let witness = try Node(quickConfiguration("witness"))
    defer { witness.close() }
    let events = witness.events()
    let node = try Node(quickConfiguration("node"))
    let group = makeGroup(
      NodeService(node, joining: [witness.address.description])
    )
    let running = Task { try await group.run() }
    #expect(try await holds { knowEachOther(witness, node) })
    await group.triggerGracefulShutdown()
    try await running.value
    #expect(isClosed(node))
    #expect(await end(of: "node", in: events) == [.leaving(node.id), .left(node.id)])
  }

  @Test func `a participant announces that it is leaving before it leaves`() async throws {
    let witness = try Node(quickConfiguration("witness"))
    defer { witness.close() }
    let events = witness.events()
    let node = try Node(quickConfiguration("node"))
    let group = makeGroup(
      NodeService(node, joining: [witness.address.description], drain: .milliseconds(500))
    )
    let running = Task { try await group.run() }
    #expect(try await holds { knowEachOther(witness, node) })
    try await node.changeShardState(to: .participant)
    await group.triggerGracefulShutdown()
    try await running.value
    #expect(await end(of: "node", in: events) == [.leaving(node.id), .left(node.id)])
  }

  @Test func `a participant drains for five seconds by default`() async throws {
    let node = try Node(quickConfiguration("node"))
    #expect(NodeService(node).drainPeriod(of: node) == .seconds(1))
    try await node.changeShardState(to: .participant)
    #expect(NodeService(node).drainPeriod(of: node) == .seconds(5))
    #expect(NodeService(node, drain: .zero).drainPeriod(of: node) == .zero)
  }

  @Test func `canceling the group ends the drain period`() async throws {
    let witness = try Node(quickConfiguration("witness"))
    defer { witness.close() }
    let node = try Node(quickConfiguration("node"))
    let group = makeGroup(
      NodeService(node, joining: [witness.address.description], drain: .seconds(600))
    )
    let running = Task { try await group.run() }
    #expect(try await holds { knowEachOther(witness, node) })
    try await node.changeShardState(to: .participant)
    await group.triggerGracefulShutdown()
    #expect(try await holds { witness.member(named: "node")?.isLeaving == true })
    #expect(!isClosed(node))
    running.cancel()
    _ = await running.result
    #expect(isClosed(node))
  }

  @Test func `a shutdown that times out doesn't throw, and peers see the node leave`()
    async throws
  {
    let witness = try Node(quickConfiguration("witness"))
    defer { witness.close() }
    let events = witness.events()
    let log = RecordStream()
    var configuration = quickConfiguration("node")
    configuration.logSink = log
    let node = try Node(configuration)
    let group = makeGroup(
      NodeService(node, joining: [witness.address.description], drain: .seconds(600)),
      limit: .milliseconds(200)
    )
    let running = Task { try await group.run() }
    #expect(try await holds { knowEachOther(witness, node) })
    try await node.changeShardState(to: .participant)
    await group.triggerGracefulShutdown()
    try await running.value
    #expect(isClosed(node))
    #expect(await end(of: "node", in: events).last == .left(node.id))
    let record = await log.records.first { $0.message == "did not leave as it should" }
    #expect(record?.fields.first?.value == "cancelled")
  }

  @Test func `a shutdown that times out before it reaches the node doesn't throw`() async throws {
    let node = try Node(quickConfiguration("node"))
    let group = makeGroup(NodeService(node), SlowServer(), limit: .milliseconds(50))
    let running = Task { try await group.run() }
    #expect(try await holds { node.hasSubscribers })
    await group.triggerGracefulShutdown()
    try await running.value
    #expect(isClosed(node))
  }

  @Test func `cancellation closes the node, and peers see it go down, not leave`() async throws {
    let witness = try Node(quickConfiguration("witness"))
    defer { witness.close() }
    let events = witness.events()
    let node = try Node(quickConfiguration("node"))
    let group = makeGroup(NodeService(node, joining: [witness.address.description]))
    let running = Task { try await group.run() }
    #expect(try await holds { knowEachOther(witness, node) })
    running.cancel()
    _ = await running.result
    #expect(isClosed(node))
    #expect(await end(of: "node", in: events) == [.down(node.id)])
  }

  @Test func `the group throws the error of a failed join`() async throws {
    let nobody = try SilentListener(accepts: false)
    let node = try Node(quickConfiguration("node"))
    let group = makeGroup(NodeService(node, joining: [nobody.address]))
    let error = await #expect(throws: NodeError.self) { try await group.run() }
    #expect(error?.code == .joinFailed && error?.failures.first?.address == nobody.address)
    #expect(isClosed(node))
  }

  @Test func `a shutdown interrupts a pending join`() async throws {
    let silent = try SilentListener(accepts: true)
    var configuration = quickConfiguration("node")
    configuration.gossip.streamTimeout = .seconds(60)
    let node = try Node(configuration)
    let group = makeGroup(NodeService(node, joining: [silent.address]))
    let running = Task { try await group.run() }
    #expect(try await holds { silent.hasVisitor })
    await group.triggerGracefulShutdown()
    try await running.value
    #expect(isClosed(node))
  }

  @Test(arguments: [nil, true, false])
  func `the preceding service drains even if no member acknowledges the leave`(
    accepts: Bool?
  ) async throws {
    // The long interval keeps the node from declaring the witness down before the shutdown.
    func configuration(_ name: String) -> Node.Configuration {
      var configuration = quickConfiguration(name)
      configuration.gossip.interval = .seconds(20)
      configuration.gossip.streamTimeout = .milliseconds(500)
      return configuration
    }
    let witness = try Node(configuration("witness"))
    let log = RecordStream()
    var own = configuration("node")
    own.logSink = log
    let node = try Node(own)
    let (finished, keeper) = AsyncStream.makeStream(of: Void.self)
    let group = makeGroup(
      Server { keeper.yield() },
      NodeService(node, joining: [witness.address.description])
    )
    let running = Task { try await group.run() }
    #expect(try await holds { knowEachOther(witness, node) })
    witness.close()
    let successor = try accepts.map {
      try SilentListener(accepts: $0, port: witness.address.port)
    }
    await group.triggerGracefulShutdown()
    try await running.value
    keeper.finish()
    #expect(await finished.reduce(0) { count, _ in count + 1 } == 1)
    #expect(isClosed(node))
    let records: [LogRecord] = await log.records.prefix(2).reduce(into: []) { $0.append($1) }
    #expect(records.first?.message == "leaving before the last writes have replicated")
    let record = try #require(records.last)
    #expect(record.level == .warning && record.message == "did not leave as it should")
    #expect(record.fields.first?.value == "leaveFailed")
    withExtendedLifetime(successor) {}
  }

  @Test(arguments: [false, true])
  func `the group throws when the node loses its name to another process`(
    isRunning: Bool
  ) async throws {
    let witness = try Node(quickConfiguration("witness"))
    defer { witness.close() }
    let first = try Node(quickConfiguration("node"))
    defer { first.close() }
    try await first.join([witness.address.description])
    var configuration = quickConfiguration("node")
    configuration.generation = 1
    let second = try Node(configuration)
    let group = makeGroup(NodeService(second))
    func loseName() async {
      await #expect(throws: NodeError.self) {
        try await second.join([witness.address.description])
      }
    }
    if !isRunning { await loseName() }
    let running = Task { try await group.run() }
    if isRunning {
      // The service is running once it has subscribed to the node's events.
      #expect(try await holds { second.hasSubscribers })
      await loseName()
    }
    if try await !holds({ isClosed(second) }) { running.cancel() }
    let error = await #expect(throws: NodeError.self) { try await running.value }
    #expect(error?.code == .nameTaken && error?.value == first.id.description)
    #expect(isClosed(second))
    #expect(first.liveMemberCount == 2 && !isClosed(first))
  }

  @Test func `the node that wins a name conflict keeps running`() async throws {
    let witness = try Node(quickConfiguration("witness"))
    defer { witness.close() }
    let node = try Node(quickConfiguration("node"))
    let conflicts = node.events()
    let group = makeGroup(NodeService(node, joining: [witness.address.description]))
    let running = Task { try await group.run() }
    #expect(try await holds { knowEachOther(witness, node) })
    var configuration = quickConfiguration("node")
    configuration.generation = 1
    let twin = try Node(configuration)
    defer { twin.close() }
    await #expect(throws: NodeError.self) { try await twin.join([witness.address.description]) }
    for await case .event(.nameConflict) in conflicts { break }
    try node.set("still", "here")
    #expect(try await holds { witness.text(of: "still", member: "node") == "here" })
    await group.triggerGracefulShutdown()
    try await running.value
    #expect(try await holds { witness.member(named: "node")?.hasLeft == true })
  }

  @Test func `a shutdown doesn't throw after the node has lost its name`() async throws {
    let witness = try Node(quickConfiguration("witness"))
    defer { witness.close() }
    let first = try Node(quickConfiguration("node"))
    defer { first.close() }
    try await first.join([witness.address.description])
    let log = RecordStream()
    var configuration = quickConfiguration("node")
    configuration.generation = 1
    configuration.logSink = log
    let second = try Node(configuration)
    try await second.changeShardState(to: .participant)
    await #expect(throws: NodeError.self) {
      try await second.join([witness.address.description])
    }
    try await testGracefulShutdown { trigger in
      trigger.triggerGracefulShutdown()
      try await NodeService(second, drain: .seconds(600)).run()
    }
    #expect(isClosed(second))
    let record = await log.records.first { $0.message == "did not leave as it should" }
    #expect(record?.fields.first?.value == "nameTaken")
  }

  @Test func `the service creates a node from a configuration and prepares it before joining`()
    async throws
  {
    let witness = try Node(quickConfiguration("witness"))
    defer { witness.close() }
    var configuration = quickConfiguration("node")
    let seed = witness.address.description
    configuration.seeds = { [seed] }
    let (nodes, keeper) = AsyncStream.makeStream(of: Node.self)
    let group = makeGroup(
      NodeService(configuration) { node in
        #expect(node.liveMemberCount == 1)
        try node.set("role", "web")
        keeper.yield(node)
      }
    )
    let running = Task { try await group.run() }
    let node = try #require(await nodes.first { _ in true })
    #expect(try await holds { knowEachOther(witness, node) })
    #expect(try await holds { witness.text(of: "role", member: "node") == "web" })
    await group.triggerGracefulShutdown()
    try await running.value
    #expect(try await holds { witness.member(named: "node")?.hasLeft == true })
  }

  @Test func `the group throws if the node can't be created or prepared`() async throws {
    let witness = try Node(quickConfiguration("witness"))
    defer { witness.close() }
    var configuration = quickConfiguration("node")
    configuration.bind = witness.address.description
    let taken = makeGroup(NodeService(configuration))
    let error = await #expect(throws: NodeError.self) { try await taken.run() }
    #expect(error?.code == .addressInUse)
    let (nodes, keeper) = AsyncStream.makeStream(of: Node.self)
    let unprepared = makeGroup(
      NodeService(quickConfiguration("node")) { node in
        keeper.yield(node)
        throw NotPrepared()
      }
    )
    await #expect(throws: NotPrepared.self) { try await unprepared.run() }
    let node = try #require(await nodes.first { _ in true })
    #expect(isClosed(node))
  }
}

/// Discards the service group's own log.
private struct SilentHandler: LogHandler {
  var metadata: Logger.Metadata = [:]
  var logLevel = Logger.Level.critical

  subscript(metadataKey key: String) -> Logger.Metadata.Value? {
    get { metadata[key] }
    set { metadata[key] = newValue }
  }

  func log(event: LogEvent) {}
}

extension Node {
  fileprivate var hasSubscribers: Bool {
    metrics.families.first { $0.name == "grapevine_subscribers" }?.samples.first?.value ?? 0 > 0
  }
}
