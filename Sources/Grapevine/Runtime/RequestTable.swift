import GrapevineCore
import GrapevineTransport

/// An asynchronous engine operation whose result arrives later as an event.
enum EngineRequest: Hashable, Sendable {
  case replication(ReplicationTicket)
  case reachability(ReachabilityTicket)
  case lock(LockID)
}

/// Maps pending engine requests to the handlers that wait for their results.
///
/// `register` and `report` run under the engine's lock and call no handler. `deliver` calls the
/// handlers after unlocking.
final class RequestTable: Sendable {
  /// A callback that receives a request's events.
  ///
  /// It receives nil if the node closes, or if another handler replaces it.
  final class Handler: Sendable {
    fileprivate let callback: @Sendable (EngineEvent?) -> Void

    init(_ callback: @escaping @Sendable (EngineEvent?) -> Void) {
      self.callback = callback
    }
  }

  private struct State {
    var handlers: [EngineRequest: Handler] = [:]
    var reports: [(handler: Handler, event: EngineEvent?)] = []
    var hasEnded = false
  }

  private let name: String
  private let state = Locked(State())

  /// Creates the table of the node `name`.
  init(name: String) {
    self.name = name
  }
}

// MARK: Requests
extension RequestTable {
  /// Starts an engine request and waits for its result.
  ///
  /// Returns nil if the node is closed or another handler replaces this one. Cancelling the task
  /// cancels the request. `onQueued` and `onLoss` apply only to lock requests.
  func awaitResult(
    from runtime: NodeRuntime,
    onQueued: @escaping @Sendable () -> Void = {},
    onLoss: @escaping @Sendable (LockLoss) -> Void = { _ in },
    begin: (inout Engine, Instant) throws(NodeError) -> EngineRequest
  ) async throws(NodeError) -> EngineEvent? {
    let promise = Promise<Result<EngineEvent?, NodeError>>()
    let handler = Handler { event in
      if case .lockQueued? = event { return onQueued() }
      if case .lockLost(_, let loss)? = event, loss != .stopped {
        // The loss may overtake its grant, and must not pass for the end of the node.
        onLoss(loss)
        promise.fulfill(.success(event))
        return
      }
      promise.fulfill(.success(event))
      if case .lockGranted? = event { return }
      onLoss(.stopped)
    }
    let request = try runtime.withEngine { (engine, now) throws(NodeError) -> EngineRequest in
      let request = try begin(&engine, now)
      register(request, handler)
      return request
    }
    deliver()
    let result = await promise.value { [name] in promise.fulfill(.failure(.cancelled(name))) }
    if Task.isCancelled {
      // This also releases a lock that was already granted, since its request stays in the table.
      let isCancelled = runtime.withEngine { engine, now in
        guard unregister(request, handler) else { return false }
        engine.cancel(request, now: now)
        return true
      }
      if isCancelled { throw .cancelled(name) }
    }
    return try result.get()
  }

  /// Sets the handler for the events of `request`, replacing any earlier handler.
  ///
  /// Call this under the engine's lock, atomically with starting the request.
  func register(_ request: EngineRequest, _ handler: Handler) {
    state.withLock { state in
      let dropped = state.hasEnded ? handler : state.handlers.updateValue(handler, forKey: request)
      if let dropped { state.reports.append((dropped, nil)) }
    }
  }

  /// Removes a request; returns false if `handler` is given and is no longer registered for it.
  @discardableResult
  func unregister(_ request: EngineRequest, _ handler: Handler? = nil) -> Bool {
    state.withLock { state in
      guard handler == nil || state.handlers[request] === handler else { return false }
      state.handlers[request] = nil
      return true
    }
  }
}

// MARK: Event delivery
extension RequestTable {
  func report(_ event: EngineEvent, on request: EngineRequest) {
    state.withLock { state in
      guard let handler = state.handlers[request] else { return }
      state.reports.append((handler, event))
      if case .lockQueued = event { return }
      // Keep the handler, because a granted lock can still be lost.
      if case .lockGranted = event { return }
      state.handlers[request] = nil
    }
  }

  func deliver() {
    let reports = state.withLock { state in
      defer { state.reports = [] }
      return state.reports
    }
    for (handler, event) in reports { handler.callback(event) }
  }

  /// Ends all pending and future requests; call this after closing the runtime.
  func end() {
    state.withLock { state in
      state.hasEnded = true
      // Dictionary order is fine here: the handlers are independent of each other.
      for handler in state.handlers.values { state.reports.append((handler, nil)) }
      state.handlers = [:]
    }
    deliver()
  }
}

extension Engine {
  fileprivate mutating func cancel(_ request: EngineRequest, now: Instant) {
    switch request {
    case .replication(let ticket): cancelReplicationWait(ticket, now: now)
    case .reachability(let ticket): cancelReachabilityCheck(ticket, now: now)
    case .lock(let id): releaseLock(id, now: now)
    }
  }
}
