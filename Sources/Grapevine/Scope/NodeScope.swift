import GrapevineCore
import GrapevineTransport

/// Owns the node of a `withNode` call, and drains, leaves and closes it when the body ends.
final class NodeScope: Sendable {
  let node: Node
  private let drainPeriod: Duration
  /// The task that runs the drain period, once started; it is unstructured, so it ignores
  /// cancellation.
  private let draining = Locked<Task<Void, Never>?>(nil)

  init(_ configuration: Node.Configuration, drain: Duration) throws(NodeError) {
    try Node.check(drain: drain)
    node = try Node(configuration)
    drainPeriod = drain
  }

  /// Runs `body`, and then shuts the node down.
  func run<Value>(_ body: () async throws -> Value) async throws -> Value {
    let result: Result<Value, any Error>
    do {
      result = .success(try await body())
    } catch {
      result = .failure(error)
    }
    await Task { await end() }.value
    // Losing the name ends views and sequences without an error, so report it here.
    if let loss = node.hub.endReason(node.name), loss.code == .nameTaken { throw loss }
    return try result.get()
  }

  /// Waits for `work`, canceling it one drain period after a signal or when the node loses its
  /// name.
  func supervise(_ work: Task<Void, any Error>, until signalled: Promise<Bool>) async throws {
    let stopper = Task {
      guard await signalled.value(onCancel: { signalled.fulfil(false) }) else { return false }
      await drain()
      work.cancel()
      return true
    }
    let nameKeeper = Task { if await losesName() { work.cancel() } }
    let result = await withTaskCancellationHandler {
      await work.result
    } onCancel: {
      work.cancel()
    }
    stopper.cancel()
    nameKeeper.cancel()
    guard case .failure(let error) = result else { return }
    let isCancellation = error is CancellationError || (error as? NodeError)?.code == .cancelled
    guard isCancellation, await stopper.value else { throw error }
  }

  /// Waits until the node stops or the task is canceled; returns whether the node lost its name.
  private func losesName() async -> Bool {
    while !Task.isCancelled {
      let changeCount = node.board.changeCount
      if let reason = node.hub.endReason(node.name) { return reason.code == .nameTaken }
      await node.board.waitForChange(since: changeCount)
    }
    return false
  }

  private func drain() async {
    let task = draining.withLock { draining in
      let task =
        draining ?? Task { [node, drainPeriod] in _ = try? await node.drain(for: drainPeriod) }
      draining = task
      return task
    }
    await task.value
  }

  private func end() async {
    await drain()
    do {
      if node.hub.endReason(node.name) == nil {
        _ = try await node.depart(afterDraining: drainPeriod)
      }
    } catch {
      node.log.write(
        .warning,
        "did not leave as it should",
        ["code": "\(error.code)", "reason": "\(error)"]
      )
    }
    node.close()
    await node.hub.messages.endHandlers()
  }
}
