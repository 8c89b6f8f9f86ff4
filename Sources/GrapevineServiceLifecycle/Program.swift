#if ServiceLifecycle
  import Grapevine
  import GrapevineTransport
  import Logging
  import ServiceLifecycle

  /// Runs the work and the servers of a ``NodeService``, and stops them when the node has drained.
  final class Program: Sendable {
    typealias Work = @Sendable (Node) async throws -> Void

    private let work: [Work]
    private let servers: [any Service]
    private let running: Locked<(group: ServiceGroup, task: Task<Void, any Error>)?> = Locked(nil)
    private let firstError: Locked<(any Error)?> = Locked(nil)
    private let ends = AsyncStream<Void>.makeStream()

    init(work: [Work], servers: [any Service]) {
      self.work = work
      self.servers = servers
    }

    /// The first error of the work or of a server, unless it came after ``stop()``.
    var error: (any Error)? { firstError.withLock { $0 } }

    func start(on node: Node) {
      if !work.isEmpty { node.awaitWork(hasStarted: true) }
      let jobs = work.map { work in
        supervised { try await cancelWhenGracefulShutdown { try await work(node) } }
      }
      let hosts = servers.map { server in
        supervised { [ends] in
          try await server.run()
          ends.continuation.finish()
        }
      }
      let logger = Logger(label: "grapevine") { _ in SwiftLogNoOpLogHandler() }
      let group = ServiceGroup(services: jobs + hosts, logger: logger)
      // A child task would get the outer group's shutdown, which comes before the drain period.
      running.withLock { $0 = (group, Task.detached { try await group.run() }) }
    }

    /// Waits until some work has failed or a server has ended.
    func waitForEnd() async throws {
      for await _ in ends.stream {}
      try Task.checkCancellation()
    }

    /// Stops the servers and then the work; a cancelled task doesn't wait for them.
    func stop() async {
      guard let (group, task) = running.withLock({ $0 }) else { return }
      await group.triggerGracefulShutdown()
      let (stopped, continuation) = AsyncStream<Void>.makeStream()
      Task {
        _ = await task.result
        continuation.finish()
      }
      for await _ in stopped {}
    }

    func cancel() { running.withLock { $0 }?.task.cancel() }

    /// Returns a service that outlives `body`, because a group cancels all others when one ends.
    private func supervised(_ body: @escaping @Sendable () async throws -> Void) -> any Service {
      ClosureService { [firstError, ends] in
        do {
          try await body()
        } catch {
          if !Task.isShuttingDownGracefully { firstError.withLock { $0 = $0 ?? error } }
          ends.continuation.finish()
        }
        try await gracefulShutdown()
      }
    }
  }
#endif
