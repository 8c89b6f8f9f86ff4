import TestSupport
import Grapevine
import GrapevineCore
import GrapevineTransport
import Testing

@testable import GrapevineCommand

/// Tests of joining through a host name that also resolves to the node itself, as a headless
/// service's name does.
@Suite(.inTurn, .timeLimit(.minutes(5))) struct JoinerTests {
  /// Returns two endpoints on a loopback address that no other test uses.
  private func makePlaces(on host: UInt32) -> [Endpoint] {
    [
      Endpoint(ipv4: 0x7F00_0000 + host, port: 7_000),
      Endpoint(ipv4: 0x7F00_0000 + host, port: 7_001),
    ]
  }

  /// Starts a node at `place` that resolves every host name to `places`.
  private func makeNode(at place: Endpoint, findingAll places: [Endpoint], label: String? = nil)
    throws -> Node
  {
    var configuration = Node.Configuration()
    (configuration.gossip.label, configuration.joinsAtStart) = (label, true)
    configuration.logSink = nil
    configuration.bind = place.description
    configuration.name = "node-\(place.port)"
    configuration.gossip.interval = .seconds(30)
    configuration.gossip.streamTimeout = .seconds(600)
    configuration.loop = try Node.Loop(resolver: Resolver { _, _ in .success(places) })
    return try Node(configuration)
  }

  private func makeJoining(
    _ node: Node,
    limit: Duration,
    report: @escaping @Sendable (Joiner.Progress) -> Void = { _ in }
  ) -> Joiner {
    Joiner(node: node, addresses: ["pods.test"], timeout: limit, report: report)
  }

  @Test func `a node waits for the other nodes that the host name resolves to`() async throws {
    let places = makePlaces(on: 28)
    let first = try makeNode(at: places[0], findingAll: places)
    defer { first.close() }
    let (messages, sink) = AsyncStream<Joiner.Progress>.makeStream()
    let joining = makeJoining(first, limit: .seconds(600)) { sink.yield($0) }
    let outcome = Task { await joining.run() }
    let message = await messages.first { _ in true }
    guard case .waiting(let failures)? = message else {
      Issue.record("it says \(String(describing: message))")
      return
    }
    #expect(failures.map(\.reason) == [.notJoined(.refused)])
    let second = try makeNode(at: places[1], findingAll: places)
    defer { second.close() }
    guard case .connected = await outcome.value else {
      Issue.record("the other is there, and it is not connected")
      return
    }
  }

  @Test(.slow) func `a node continues alone if no other node starts before the timeout`()
    async throws
  {
    let places = makePlaces(on: 29)
    let node = try makeNode(at: places[0], findingAll: places)
    defer { node.close() }
    let joining = makeJoining(node, limit: .milliseconds(700))
    guard case .alone(let failures) = await joining.run() else {
      Issue.record("it is not alone")
      return
    }
    // On a busy machine, the timeout may expire before the connection is refused.
    #expect(failures.count == 1 && failures.allSatisfy { $0.reason.isNoResponse })
  }

  @Test func `two nodes that a seed refuses don't vouch for each other`() async throws {
    let places = makePlaces(on: 231) + [makePlaces(on: 232)[0]]
    let nodes = try places.map {
      try makeNode(at: $0, findingAll: places, label: $0 == places[2] ? "new" : "old")
    }
    defer { for node in nodes { node.close() } }
    // Both must have the refusing node as a seed before either greets the other.
    for node in nodes.prefix(2) { _ = try? await node.join([places[2].description]) }
    for node in nodes.prefix(2) { try await node.join(["pods.test"]) }
    #expect(nodes.prefix(2).allSatisfy { $0.searchObstacle == .refused })
    let outcome = await makeJoining(nodes[0], limit: .seconds(1)).run()
    guard case .failed = outcome, nodes[0].liveMemberCount == 2 else {
      Issue.record("it is \(outcome)")
      return
    }
  }

  @Test func `a node doesn't wait if the host name resolves only to itself`() async throws {
    let places = makePlaces(on: 30)
    let node = try makeNode(at: places[0], findingAll: [places[0]])
    defer { node.close() }
    let joining = makeJoining(node, limit: .seconds(600))
    guard case .alone(let failures) = await joining.run() else {
      Issue.record("it is not alone")
      return
    }
    #expect(failures.isEmpty)
  }
}
