public import GrapevineCore
import GrapevineRequests
import GrapevineTransport

/// The node's API for receiving messages and answering questions.
extension Node {
  /// The messages that members broadcast or send to this node on `topic` from now on.
  ///
  /// Call this method before you join, so that you don't miss the first messages.
  ///
  /// ```swift
  /// for await case .message(let message) in try node.messages("cache") { print(message.text) }
  /// ```
  ///
  /// - Throws: ``NodeError`` with the code `invalidMessage` if the topic is empty or too long.
  public func messages(_ topic: String) throws(NodeError) -> Messages {
    try messages(topic, hasHandler: false, check: nil)
  }

  private func messages(_ topic: String, hasHandler: Bool, check: Listener.Check?) throws(NodeError)
    -> Messages
  {
    try self.check(topic: topic)
    let inbox = Inbox<Listener.Element>(limit: watcherQueueLimit, byteLimit: watcherQueueByteLimit)
    let listener = Listener(inbox, hasHandler: hasHandler, check: check)
    return Messages(listener, topic: topic, router: hub.messages)
  }

  /// Calls `handler` with each message on `topic` from now on, one at a time.
  ///
  /// The handler runs in its own task, so it can await without delaying anything else. If messages
  /// were missed, `onMissed` is called in their place with their count. If `onMissed` is nil, the
  /// node logs a warning instead.
  ///
  /// - Throws: ``NodeError`` with the code `invalidMessage` if the topic is empty or too long.
  @discardableResult
  public func receive(
    _ topic: String,
    _ handler: @escaping @Sendable (ClusterMessage) async -> Void,
    onMissed: (@Sendable (_ count: Int) async -> Void)? = nil
  ) throws(NodeError) -> WatchToken {
    try receive(topic, check: nil, onMissed: onMissed) { message, _ in
      await handler(message)
      return .accepted
    }
  }

  /// Runs a receiver; with a `check`, `handler` must settle each `send` before it does any work.
  func receive(
    _ topic: String,
    check: Listener.Check?,
    onMissed: (@Sendable (_ count: Int) async -> Void)?,
    _ handler: @escaping @Sendable (ClusterMessage, SendOffer?) async -> CallResponse
  ) throws(NodeError) -> WatchToken {
    let messages = try messages(topic, hasHandler: true, check: check)
    let problem = ProblemList.Key(.stuck, topic, variant: "receiver")
    let watchdog = Watchdog(on: loop) { [failures = hub.failures] in
      failures.record(
        \.stuckHandlers,
        as: problem,
        .warning,
        "a receiver is stuck on one message",
        ["topic": topic, "fix": "find out what the handler waits for"]
      )
    }
    let read: @Sendable () async -> Void = { [log, tracer = hub.messages.tracer] in
      defer { watchdog.stop() }
      while let (notice, send) = await messages.next() {
        watchdog.beginRun()
        defer { if watchdog.endRun() { log.problems.end(problem) } }
        switch notice {
        case .message(let message):
          if let tracer, let send {
            _ = await tracer.trace(send.call) { await handler(message, send) }
          } else {
            _ = await handler(message, send)
          }
        case .missed(let count):
          guard await onMissed?(count) == nil else { continue }
          log.write(.warning, "a receiver missed messages", ["topic": topic, "missed": "\(count)"])
        }
      }
    }
    let task = Listener.$current.withValue(messages.listener) { Task { await read() } }
    hub.messages.addHandler(task, cancelsAtEnd: false)
    return WatchToken { [cancel = messages.cancel] in
      task.cancel()
      cancel()
    }
  }

  /// Answers the questions on `topic` from now on, replacing any earlier handler.
  ///
  /// Each call of `handler` runs in its own task, which is cancelled when the caller's timeout
  /// expires or the node is closed. Calls run concurrently within `gossip.messages.answerLimit`,
  /// and can start in any order. If the handler throws, the caller gets the error's description.
  ///
  /// - Throws: ``NodeError`` with the code `invalidMessage` if the topic is empty or too long.
  @discardableResult
  public func answer(
    _ topic: String,
    _ handler: @escaping @Sendable (ClusterMessage) async throws -> some ClusterMessage.Payload
  ) throws(NodeError) -> WatchToken {
    let limit = runtime.inspectEngine { engine, _ in engine.configuration.messages.answerLimit }
    try check(topic: topic)
    let respond: Responder.Handler = { job in
      do {
        return .answer(try await handler(job.call.message).payloadBytes)
      } catch {
        return .failure(error)
      }
    }
    let rules = serverRules(runLimit: limit)
    let responder = Responder(topic: topic, rules: rules, handler: respond, sender: sender)
    return WatchToken { [router = hub.messages, task = start(responder), weak responder] in
      if let responder { router.changeReceivers { $0.remove(responder) } }
      responder?.update { $0.refuseWaiting(now: $1) }
      task.cancel()
    }
  }

  func serverRules(runLimit: Int?) -> ServerRules {
    ServerRules(runLimit: runLimit, queueLimit: (watcherQueueLimit, watcherQueueByteLimit))
  }

  /// Routes a topic's questions to `responder`; cancelling the task cancels the running ones.
  @discardableResult
  func start(_ responder: Responder) -> Task<Void, Never> {
    hub.messages.changeReceivers { $0.add(responder) }
    let task = Task { await responder.serve() }
    hub.messages.addHandler(task, cancelsAtEnd: true)
    return task
  }

  /// Cancels the handlers of `receive` and `answer`, and waits until they have returned.
  package func endHandlers() async {
    for task in hub.messages.cancelHandlers() { await task.value }
  }

  /// The node's message counters and buffer sizes; O(1).
  public var messageMetrics: ClusterMessage.Metrics {
    var metrics = runtime.inspectEngine { engine, _ in engine.messageMetrics }
    hub.messages.fillCounters(in: &metrics)
    return metrics
  }

  private func check(topic: String) throws(NodeError) {
    do {
      try MessageRefusal.check(topic: topic)
    } catch {
      throw NodeError(error, topic: topic, name: name)
    }
  }
}
