import GrapevineTransport

/// Runs `body` with a new node, and then shuts the node down gracefully, even if `body` throws.
///
/// ```swift
/// try await withNode(.init(seedAddresses: ["gossip.internal:7000"])) { node in
///   try await node.waitForSize(3)
/// }
/// ```
///
/// The node leaves as in ``Node/leave(drain:)`` and closes, even if the task is cancelled. Finally,
/// the call cancels the node's message handlers and waits for them.
///
/// The node logs a warning if no member acknowledges the leave, for example because all nodes stop
/// together.
///
/// - Parameters:
///   - configuration: The node's settings.
///   - drain: How long the node keeps working after its announcement and its hand-over. A node that
///     is alone doesn't wait.
///   - body: Uses the node.
/// - Returns: The result of `body`.
/// - Throws: Any error from ``Node/init(_:)`` or `body`, or ``NodeError`` with one of these codes:
///   - `invalidChange` if `drain` is negative.
///   - `nameTaken` if another process has taken the node's name.
///   - `unreached` if a broadcast has reached no other member, although some may run.
public func withNode<Result>(
  _ configuration: Node.Configuration = Node.Configuration(),
  drain: Duration = .seconds(1),
  _ body: (Node) async throws -> Result
) async throws -> Result {
  let scope = try NodeScope(configuration, drain: drain)
  return try await scope.run { try await body(scope.node) }
}

/// Runs a service with a new node, until `body` ends or the process gets one of `signals`.
///
/// ```swift
/// try await withNode(leavingOn: [.sigterm, .sigint]) { node in
///   for await leader in node.leaders(of: "cron") { print(leader?.name ?? "nobody") }
/// }
/// ```
///
/// On a signal, the node takes the steps of ``Node/leave(drain:)``. `body` keeps running until the
/// node has finished the calls that it accepted, and is then cancelled. The node still delivers
/// what `body` writes as it ends. A second SIGINT ends the process immediately.
///
/// `body` is also cancelled if another process takes the node's name.
///
/// - Parameters:
///   - configuration: The node's settings.
///   - signals: The signals to handle. Their earlier handlers are restored at the end. SIGHUP and
///     SIGINT stay ignored if the process ignores them, as under `nohup`.
///   - drain: How long the node keeps working after its announcement and its hand-over. A node that
///     is alone doesn't wait.
///   - stopTimeout: One limit on the whole stop, from the signal or from the end of `body`; nil
///     means no limit. When it expires, the node logs a warning, cancels all work, and leaves. The
///     call then ends within half a second, even if `body` or a handler is still running.
///   - body: Uses the node.
/// - Throws: The same errors as ``withNode(_:drain:_:)``, and `invalidChange` if `stopTimeout` is
///   negative. If `body` throws a cancellation error after a signal, the call returns normally.
public func withNode(
  _ configuration: Node.Configuration = Node.Configuration(),
  leavingOn signals: Set<Node.Signal>,
  drain: Duration = .seconds(1),
  stopTimeout: Duration? = nil,
  @_inheritActorContext _ body: sending @escaping @isolated(any) (Node) async throws -> Void
) async throws {
  if let stopTimeout, stopTimeout < .zero {
    throw NodeError(
      .invalidChange,
      value: "\(stopTimeout)",
      reason: "stopTimeout can't be negative"
    )
  }
  let signaled = Promise<Bool>()
  let watch = try Node.Signal.watch(signals) { signaled.fulfill(true) }
  defer { watch.cancel() }
  let scope = try NodeScope(configuration, drain: drain)
  let work = Task { try await body(scope.node) }
  let life = Task { try await scope.run { try await scope.supervise(work, until: signaled) } }
  try await scope.wait(for: life, stoppingWithin: stopTimeout)
}
