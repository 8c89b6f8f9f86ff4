import Glibc
import TestSupport
import Grapevine
import GrapevineTesting
import GrapevineTransport
import TestNodes
import Testing

/// Tests `withNode`; Tests/Scenes/services.sh covers signals, with real processes.
@Suite(.inTurn, .timeLimit(.minutes(5))) struct ScopeTests {
  enum Ending: CaseIterable { case returning, throwing, cancellation }

  private func configuration(in cluster: TestCluster) -> Node.Configuration {
    var configuration = Node.Configuration(name: "scoped")
    configuration.use(cluster.network)
    configuration.logSink = nil
    tolerateStalls(&configuration)
    return configuration
  }

  @Test(arguments: Ending.allCases, [true, false])
  func `The node drains, leaves and stops its handlers however the scope ends`(
    ending: Ending,
    isService: Bool
  ) async throws {
    try await withTestCluster(size: 1, configure: tolerateStalls) { cluster in
      let (other, configuration) = (cluster.nodes[0], configuration(in: cluster))
      let events = other.events()
      let state = Locked<(node: Node?, isHandling: Bool)>((nil, false))
      let body: @Sendable (Node) async throws -> Void = { node in
        try await node.join([other.address.description])
        try node.receive("t") { _ in
          state.withLock { $0.isHandling = true }
          try? await Task.sleep(for: testTimeout)
          state.withLock { $0.isHandling = false }
        }
        try node.broadcast("t", "")
        try await cluster.until(timeout: testTimeout) { state.withLock { $0.isHandling } }
        state.withLock { $0.node = node }
        if ending == .throwing { throw JoinFailure.busy }
        if ending == .cancellation { try await Task.sleep(for: testTimeout) }
      }
      let task = Task {
        isService
          ? try await withNode(configuration, leavingOn: [], drain: .milliseconds(20)) {
            try await body($0)
          }
          : try await withNode(configuration, drain: .milliseconds(20), body)
      }
      let node = try await cluster.until(state.withLock { $0.node }, timeout: testTimeout) {
        $0 != nil
      }
      if ending == .cancellation { task.cancel() }
      switch ending {
      case .returning: try await task.value
      case .throwing: await #expect(throws: JoinFailure.busy) { try await task.value }
      case .cancellation: await #expect(throws: CancellationError.self) { try await task.value }
      }
      #expect(node?.status == .closed && !state.withLock { $0.isHandling })
      other.close()
      var seen: [Event] = []
      for await case .event(let event) in events { seen.append(event) }
      let id = try #require(node?.id)
      #expect(seen == [.joined(id), .leaving(id), .left(id)])
    }
  }

  @Test func `A service whose node loses its name is cancelled, and throws`() async throws {
    try await withTestCluster(size: 2, configure: tolerateStalls) { cluster in
      var configuration = configuration(in: cluster)
      configuration.name = "node-1"
      configuration.seedAddresses = [cluster.nodes[1].address.description]
      let service = Task { [configuration] in
        try await withNode(configuration, leavingOn: []) { _ in
          try await Task.sleep(for: testTimeout)
        }
      }
      let error = await #expect(throws: NodeError.self) { try await service.value }
      #expect(error?.code == .nameTaken)
    }
  }

  /// The node has only half a second to notify the witness.
  @Test(.slow) func `A stop ends at its timeout, although the leader's work hangs`() async {
    await #expect(processExitsWith: .success) {
      let witness = try Node(.init(bind: "127.0.0.1:0"))
      defer { witness.close() }
      let events = witness.events()
      let configuration = Node.Configuration(bind: "127.0.0.1:0")
      try await withNode(configuration, leavingOn: [.sigterm], stopTimeout: .milliseconds(100)) {
        node in
        try await node.join([witness.address.description])
        try await node.lead("cron", drain: .seconds(3_600)) { _ in
          kill(getpid(), SIGTERM)
          try await Task { try await Task.sleep(for: .seconds(3_600)) }.value
        }
      }
      for await case .event(.left) in events { break }
    }
  }

  @Test func `A stop that times out still throws the service's error`() async throws {
    struct Broken: Error {}
    try await withTestCluster(size: 1, configure: tolerateStalls) { cluster in
      let (configuration, hour) = (configuration(in: cluster), Duration.seconds(3_600))
      _ = await #expect(throws: Broken.self) {
        try await withNode(configuration, leavingOn: [], drain: hour, stopTimeout: .zero) { node in
          try await node.join([cluster.nodes[0].address.description])
          throw Broken()
        }
      }
    }
  }

  @Test func `A negative stop timeout is refused`() async {
    let error = await #expect(throws: NodeError.self) {
      try await withNode(leavingOn: [], stopTimeout: .seconds(-1)) { _ in }
    }
    #expect(error?.value == "-1.0 seconds")
  }

  @Test func `A negative drain period is refused`() async {
    let error = await #expect(throws: NodeError.self) {
      try await withNode(drain: .seconds(-1)) { _ in }
    }
    #expect(error?.value == "-1.0 seconds")
  }

  @Test func `A hangup that the process ignores stays ignored`() async {
    await #expect(processExitsWith: .success) {
      for number in [SIGHUP, SIGTERM] { signal(number, SIG_IGN) }
      try await withNode(.init(bind: "127.0.0.1:0"), leavingOn: [.sighup, .sigterm]) { _ in
        #expect(SignalWatch.isIgnored(SIGHUP) && !SignalWatch.isIgnored(SIGTERM))
      }
    }
  }
}
