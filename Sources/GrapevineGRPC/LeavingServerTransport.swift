#if GRPC
  public import GRPCCore
  public import Grapevine
  import GrapevineTransport

  extension ServerTransport {
    /// Makes the server stop gracefully, and only after `node` has left the cluster.
    ///
    /// The node leaves first when you call `beginGracefulShutdown()`, and also when the server's
    /// task is cancelled, as `withNode` does on a signal. The server accepts calls until the node
    /// has left, so peers don't see a crash.
    ///
    /// The transport also takes gossip off Swift's task pool, so that the node stays up while the
    /// pool is busy. Your own calls still run on the pool.
    ///
    /// - Parameters:
    ///   - node: The node whose ``GossipService`` the server hosts.
    ///   - drain: How long `beginGracefulShutdown()` keeps the node running after announcing its
    ///     leave.
    ///   - timeout: How long calls in progress may continue after the task is cancelled. The
    ///     timeout also limits how long the server waits for idle connections to close, such as
    ///     connections to dead peers.
    /// - Returns: The transport to give to the server.
    public func leavingFirst(
      _ node: Node,
      drain: Duration = .seconds(1),
      timeout: Duration = .seconds(10)
    ) -> some ServerTransport {
      LeavingServerTransport(base: self, node: node, drain: drain, timeout: timeout)
    }
  }

  private final class LeavingServerTransport<Base: ServerTransport>: ServerTransport {
    typealias Bytes = Base.Bytes

    private let base: Base
    private let node: Node
    private let drain: Duration
    private let timeout: Duration
    private let calls = Locked((count: 0, isStopping: false))
    private let isShutDown: Locked<Bool> = Locked(false)
    /// `listen` finishes with the first result that is yielded here.
    private let outcomes = AsyncStream<Result<Void, any Error>>.makeStream()

    init(base: Base, node: Node, drain: Duration, timeout: Duration) {
      (self.base, self.node, self.drain, self.timeout) = (base, node, drain, timeout)
    }

    func configure(context: GRPCServerContext) {
      base.configure(context: context)
    }

    func listen(
      streamHandler:
        @escaping @Sendable @concurrent (RPCStream<Inbound, Outbound>, ServerContext) async -> Void
    ) async throws {
      // Listen in an unstructured task, so that cancellation doesn't abort all calls immediately.
      let listening = Task(executorPreference: node.adoptExecutorForServer()) { [self] in
        do {
          try await base.listen { [self] stream, context in
            updateCalls { $0.count += 1 }
            let isGossip = context.descriptor.service == MethodDescriptor.gossip.service
            let executor = isGossip ? nil : globalConcurrentExecutor
            await withTaskExecutorPreference(executor) { await streamHandler(stream, context) }
            updateCalls { $0.count -= 1 }
          }
          outcomes.continuation.yield(.success(()))
        } catch {
          // A server that is shut down before it has bound its port throws.
          outcomes.continuation.yield(isShutDown.withLock { $0 } ? .success(()) : .failure(error))
        }
      }
      defer { listening.cancel() }
      let outcome = Task { await outcomes.stream.first { _ in true } }
      try await withTaskCancellationHandler {
        try await outcome.value?.get()
      } onCancel: {
        Task {
          await shutDown(drain: .zero)
          await endAfterTimeout()
        }
      }
    }

    func beginGracefulShutdown() {
      Task {
        await shutDown(drain: drain)
        updateCalls { $0.isStopping = true }
      }
    }

    private func updateCalls(_ change: (inout (count: Int, isStopping: Bool)) -> Void) {
      let isDone = calls.withLock { calls in
        change(&calls)
        return calls == (0, true)
      }
      if isDone { Task { await endAfterTimeout() } }
    }

    /// Ends `listen` after `timeout`, because gRPC waits forever for a dead peer to close its
    /// streams.
    private func endAfterTimeout() async {
      try? await Task.sleep(for: timeout)
      outcomes.continuation.yield(.success(()))
    }

    private func shutDown(drain: Duration) async {
      // The server must stop even if no member acknowledges the leave, or the node is closed.
      _ = try? await node.leave(drain: drain)
      isShutDown.withLock { $0 = true }
      base.beginGracefulShutdown()
    }
  }
#endif
