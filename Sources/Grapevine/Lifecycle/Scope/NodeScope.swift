import GrapevineCore
import GrapevineTransport

/// Owns the node of a `withNode` call, and shuts the node down gracefully when the body ends.
final class NodeScope: Sendable {
  let node: Node
  private let departure: Departure
  /// The task that finishes the node's work; nil until the node begins to stop.
  ///
  /// The task is unstructured, so it doesn't inherit the caller's cancellation.
  private let drainTask = Locked<Task<Void, Never>?>(nil)
  private let stopHasBegun: Promise<Void> = Promise()
  private let bodyError: Locked<(any Error)?> = Locked(nil)

  init(_ configuration: Node.Configuration, drain: Duration) throws(NodeError) {
    try Node.check(drain: drain)
    node = try Node(configuration)
    departure = Departure(node: node, drain: drain)
  }

  /// Runs `body`, and then shuts the node down.
  func run<Value>(_ body: () async throws -> Value) async throws -> Value {
    let result: Result<Value, any Error>
    do {
      result = .success(try await body())
    } catch {
      result = .failure(error)
      bodyError.withLock { $0 = error }
    }
    let loss = await Task { await shutDown() }.value
    // If another process took the name, views and sequences end without an error, so `body` may
    // have returned normally. Throw the error here.
    if let reason = node.hub.endReason(node.name), reason.code == .nameTaken { throw reason }
    if let loss, case .success = result { throw loss }
    return try result.get()
  }

  /// Waits for `life`, which runs and stops the node, but for at most `timeout` of the stop.
  func wait(for life: Task<Void, any Error>, stoppingWithin timeout: Duration?) async throws {
    let isLate = Promise<Bool>()
    let timer = Task {
      guard let timeout else { return }
      await stopHasBegun.value { stopHasBegun.fulfill(()) }
      for ring in node.services.withLock({ Array($0) }) { ring.limitStop(to: timeout) }
      await node.loop.sleep(for: timeout)
      isLate.fulfill(true)
    }
    defer { timer.cancel() }
    Task {
      _ = await life.result
      isLate.fulfill(false)
    }
    let cancel: @Sendable () -> Void = { [stopHasBegun] in
      life.cancel()
      stopHasBegun.fulfill(())
    }
    guard await isLate.value(onCancel: cancel) else { return try await life.value }
    let error = bodyError.withLock { $0 }
    logFailedLeave(NodeError(.cancelled, value: node.name, reason: "stopTimeout has expired"))
    life.cancel()
    await node.leaveImmediately()
    node.hub.messages.cancelHandlers()
    if let error { throw error }
  }

  /// Waits for `work`, and cancels it if the node must stop.
  ///
  /// After a signal, `work` is cancelled when the node has finished its calls. If the node loses
  /// its name, `work` is cancelled immediately.
  func supervise(_ work: Task<Void, any Error>, until signaled: Promise<Bool>) async throws {
    let signalTask = Task {
      guard await signaled.value(onCancel: { signaled.fulfill(false) }) else { return false }
      await drain()
      work.cancel()
      return true
    }
    let nameLossTask = Task { if await waitForNameLoss() { work.cancel() } }
    let result = await withTaskCancellationHandler {
      await work.result
    } onCancel: {
      work.cancel()
    }
    signalTask.cancel()
    nameLossTask.cancel()
    guard case .failure(let error) = result else { return }
    let isCancellation = error is CancellationError || (error as? NodeError)?.code == .cancelled
    guard isCancellation, await signalTask.value else { throw error }
  }

  /// Waits until the node stops or the task is cancelled; returns whether the node lost its name.
  private func waitForNameLoss() async -> Bool {
    while !Task.isCancelled {
      let changeCount = node.peerPublisher.changeCount
      if let reason = node.hub.endReason(node.name) { return reason.code == .nameTaken }
      await node.peerPublisher.waitForChange(since: changeCount)
    }
    return false
  }

  private func drain() async {
    stopHasBegun.fulfill(())
    let task = self.drainTask.withLock { drainTask in
      let task = drainTask ?? Task { [departure] in _ = try? await departure.finishWork() }
      drainTask = task
      return task
    }
    await task.value
  }

  /// Returns the error of the leave if it means that broadcasts are lost.
  private func shutDown() async -> NodeError? {
    await drain()
    var loss: NodeError?
    do {
      if node.hub.endReason(node.name) == nil { _ = try await departure.leave() }
    } catch {
      logFailedLeave(error)
      if error.code == .unreached { loss = error }
    }
    node.close()
    await node.endHandlers()
    return loss
  }

  private func logFailedLeave(_ error: NodeError) {
    node.log.write(
      .warning,
      "did not leave as it should",
      ["code": "\(error.code)", "reason": "\(error)"]
    )
  }
}
