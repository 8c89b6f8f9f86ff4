#if GRPC
  public import GRPCCore
  public import Grapevine

  extension ServerTransport {
    /// Makes the server stop gracefully, and only after `node` has left the cluster.
    ///
    /// This holds for `beginGracefulShutdown()`, and when the server's task is cancelled, as
    /// `withNode` does on a signal. The server takes calls until the node has left, so others don't
    /// see a crash.
    ///
    /// - Parameters:
    ///   - node: The node whose ``GossipService`` the server has.
    ///   - drain: How long `beginGracefulShutdown()` keeps the node after announcing its leave.
    ///   - timeout: How long running calls can go on after the task is cancelled.
    /// - Returns: The transport to give to the server.
    public func leavingFirst(
      _ node: Node,
      drain: Duration = .seconds(1),
      timeout: Duration = .seconds(10)
    ) -> some ServerTransport {
      LeavingServerTransport(base: self, node: node, drain: drain, timeout: timeout)
    }
  }

  private struct LeavingServerTransport<Base: ServerTransport>: ServerTransport {
    typealias Bytes = Base.Bytes

    let base: Base
    let node: Node
    let drain: Duration
    let timeout: Duration

    func configure(context: GRPCServerContext) {
      base.configure(context: context)
    }

    func listen(
      streamHandler:
        @escaping @Sendable @concurrent (RPCStream<Inbound, Outbound>, ServerContext) async -> Void
    ) async throws {
      // Cancellation doesn't reach this task, in which it would end all calls at once.
      let listening = Task { try await base.listen(streamHandler: streamHandler) }
      try await withTaskCancellationHandler {
        do {
          try await listening.value
        } catch {
          throw listening.isCancelled ? CancellationError() : error
        }
      } onCancel: {
        Task {
          await shutDown(drain: .zero)
          try? await Task.sleep(for: timeout)
          listening.cancel()
        }
      }
    }

    func beginGracefulShutdown() {
      Task { await shutDown(drain: drain) }
    }

    private func shutDown(drain: Duration) async {
      // The server must stop even if no member acknowledges the leave, or the node is closed.
      _ = try? await node.leave(handOver: drain)
      base.beginGracefulShutdown()
    }
  }
#endif
