import Grapevine
import GrapevineServiceLifecycle
import Logging
import ServiceLifecycle
import Synchronization
import Testing

/// Tests of the work and the servers that a `NodeService` runs.
@Suite(.timeLimit(.minutes(1))) final class ProgramTests: Sendable {
  private struct Broken: Error {}

  private let node: Node
  private let steps: Mutex<[String]> = Mutex([])

  init() throws { node = try Node(quickConfiguration("node")) }

  private func record(_ step: String) { steps.withLock { $0.append(step) } }

  private func wait(for step: String) async throws {
    try #require(try await holds { self.steps.withLock { $0.contains(step) } })
  }

  @Sendable private func lead(on node: Node) async throws {
    try await node.lead("cron") { [self] lock in
      record("leads")
      await lock.waitUntilLost()
      record("hands over")
    }
  }

  private var server: some Service {
    ClosureService { [self] in
      try await gracefulShutdown()
      // The node has announced its leave, and still works.
      try node.set("last", "request")
      record(node.localMember.isLeaving ? "server stops" : "server stops too early")
    }
  }

  private func makeGroup(_ services: any Service..., limit: Duration? = nil) -> ServiceGroup {
    var configuration = ServiceGroupConfiguration(services: services, logger: Logger(label: "test"))
    configuration.maximumGracefulShutdownDuration = limit
    return ServiceGroup(configuration: configuration)
  }

  private func stopOnceLeading(_ group: ServiceGroup) async throws {
    async let running: Void = group.run()
    try await wait(for: "leads")
    await group.triggerGracefulShutdown()
    try await running
    #expect(node.status == .closed)
  }

  @Test func `the server stops after the hand-over, and other work after the server`() async throws
  {
    let service = NodeService(node).hosting(server).running(lead).running { [self] _ in
      defer { record("work ends") }
      try await Task.sleep(for: .seconds(600))
    }
    try await stopOnceLeading(makeGroup(service))
    #expect(steps.withLock { $0 } == ["leads", "hands over", "server stops", "work ends"])
  }

  @Test func `the node is ready only after its work has started`() async throws {
    var configuration = quickConfiguration("probed")
    configuration.statusPage = .embedded
    let node = try Node(configuration)
    let group = makeGroup(NodeService(node).running(lead))
    #expect(node.statusPageResponse(for: "/ready").status == 503)
    async let running: Void = group.run()
    #expect(try await holds { node.statusPageResponse(for: "/ready").status == 200 })
    await group.triggerGracefulShutdown()
    try await running
  }

  @Test func `work that fails stops everything gracefully, and then the group`() async throws {
    let service = NodeService(node).hosting(server).running(lead).running { [self] _ in
      try await wait(for: "leads")
      throw Broken()
    }
    await #expect(throws: Broken.self) { try await self.makeGroup(service).run() }
    #expect(steps.withLock { $0 } == ["leads", "hands over", "server stops"])
  }

  @Test func `the group's limit ends a stop whose server hangs`() async throws {
    let stuck = Task { try await Task.sleep(for: .seconds(600)) }
    defer { stuck.cancel() }
    let service = NodeService(node).running(lead).hosting(ClosureService { try await stuck.value })
    try await stopOnceLeading(makeGroup(service, limit: .milliseconds(100)))
  }

  @Test func `a separate service that leads ends at its own shutdown`() async throws {
    let leading = ClosureService { [self] in try await lead(on: node) }
    try await stopOnceLeading(makeGroup(NodeService(node), leading))
    #expect(steps.withLock { $0 } == ["leads", "hands over"])
  }
}
