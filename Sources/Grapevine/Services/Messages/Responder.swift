import GrapevineCore
import GrapevineRequests
import GrapevineTransport

/// Drives the ``Server`` of one topic: feeds it inputs, and runs a task for each handler.
///
/// Inputs run under the mutex, and their effects after it. Only ``serve()`` and the handlers' own
/// tasks start handlers, which so inherit the task-local values of the task that registered them.
final class Responder: Sendable {
  typealias Handler = @Sendable (Job) async -> CallResponse

  /// A shard from the grant of its lock until its unload.
  struct Shard {
    let lock: OwnershipLock
    let drained: Promise<Void> = Promise()
    var handler: Handler?
  }

  struct State {
    var server: Server
    var shards: [Int: Shard] = [:]
    fileprivate var unstarted: [Job] = []
    /// The requests that were cancelled before they had a task.
    fileprivate var skipped: Set<Int> = []
    fileprivate var tasks: [Int: Task<Void, Never>] = [:]
    /// The handlers that wait for their keys' readers.
    fileprivate var writers: [Int: Promise<CallResponse?>] = [:]
    /// The time until which the timer sleeps.
    fileprivate var wakesAt: Instant = .zero
    /// Whether no more calls will arrive.
    fileprivate var isFinished: Bool = false
    fileprivate var wasStuck: Bool = false

    fileprivate var isDone: Bool { isFinished && server.isIdle && unstarted.isEmpty }
  }

  let topic: String
  /// The handler of plain questions; each shard has its own.
  private let handler: Handler?
  private let sender: MessageSender
  private let state: Locked<State>
  private let starter: Waiters = Waiters()
  private let timer: Waiters = Waiters()
  /// Whether a handler is stuck; a problem reads this without retaining the handlers.
  private let isStuck: Locked<Bool> = Locked(false)

  init(topic: String, rules: ServerRules, handler: Handler?, sender: MessageSender) {
    (self.topic, self.handler, self.sender) = (topic, handler, sender)
    state = Locked(State(server: Server(rules)))
  }
}

// MARK: Inputs

extension Responder {
  func read<Value>(_ body: (inout Server) -> Value) -> Value { state.withLock { body(&$0.server) } }

  func update(_ body: (inout Server, Instant) -> Void) { change { body(&$0.server, $1) } }

  /// Takes a call under the engine's lock, and leaves the effects to `receivers`.
  ///
  /// - Returns: False if a limit on open requests was reached.
  func receive(_ call: IncomingCall, now: Instant, _ receivers: inout Receivers) -> Bool {
    state.withLock { state in
      let (wasQuiet, fits) = (state.unstarted.isEmpty, state.server.receive(call, now: now))
      // An arrival causes no other actions.
      for action in state.server.takeActions() {
        if case .start(let job) = action { state.unstarted.append(job) }
        if case .refuse(let call, let response) = action {
          receivers.responses.append((response, call))
        }
      }
      if wasQuiet, !state.unstarted.isEmpty { receivers.wake(starter) }
      if Self.takeTimerChange(&state) { receivers.wake(timer) }
      return fits
    }
  }

  /// Waits for the readers of a request's key, and returns a refusal if the handler must not run.
  func awaitReaders(_ job: Job) async -> CallResponse? {
    let refusal: Promise<CallResponse?> = Promise()
    change { state, now in
      state.writers[job.number] = refusal
      state.server.awaitReaders(job, now: now)
    }
    defer { state.withLock { $0.writers[job.number] = nil } }
    return await refusal.value { refusal.fulfill(.noListener) }
  }

  /// Lets ``serve()`` return once the open requests have ended; wake the result after unlocking.
  func finish() -> Waiters {
    state.withLock { $0.isFinished = true }
    return starter
  }

  func change(startsHandlers: Bool = false, _ body: (inout State, Instant) -> Void) {
    var effects: [() -> Void] = []
    let (wakesStarter, wakesTimer, isIdle) = state.withLock { state in
      body(&state, MonotonicClock.now())
      for action in state.server.takeActions() {
        if let effect = prepare(action, &state) { effects.append(effect) }
      }
      if state.wasStuck != state.server.hasStuckHandlers {
        state.wasStuck.toggle()
        isStuck.withLock { $0.toggle() }
      }
      if startsHandlers { startHandlers(&state) }
      let wakesStarter = !state.unstarted.isEmpty || state.isDone
      return (wakesStarter, Self.takeTimerChange(&state), state.server.isIdle)
    }
    for effect in effects { effect() }
    if wakesStarter { starter.wake() }
    if wakesTimer { timer.wake() }
    if isIdle { sender.hub.messages.progress.wake() }
  }

  private static func takeTimerChange(_ state: inout State) -> Bool {
    guard state.server.nextDeadline < state.wakesAt else { return false }
    state.wakesAt = .zero
    return true
  }
}

// MARK: Tasks

extension Responder {
  /// Answers questions until no more arrive, and then waits for the handlers that aren't stuck.
  ///
  /// Cancelling the task cancels the handlers.
  func serve() async {
    let timer = Task { await runTimer() }
    defer { timer.cancel() }
    await runStarter()
    sender.hub.messages.changeReceivers { $0.remove(self) }
    update { $0.stop(now: $1) }
    await Task { await runStarter() }.value
    sender.hub.messages.changeReceivers { $0.runningResponders.remove(self) }
  }

  private func runStarter() async {
    while !Task.isCancelled {
      let isDone = state.withLock { state in
        startHandlers(&state)
        return state.isDone
      }
      guard !isDone else { return }
      await starter.wait { state.withLock { !$0.unstarted.isEmpty || $0.isDone } }
    }
  }

  private func runTimer() async {
    while !Task.isCancelled {
      var deadline = Instant.never
      change { state, now in
        state.server.advance(to: now)
        deadline = state.server.nextDeadline
        state.wakesAt = deadline
      }
      await timer.wait(until: deadline, on: sender.loop) {
        state.withLock { $0.wakesAt < deadline }
      }
    }
  }

  private func startHandlers(_ state: inout State) {
    sender.hub.messages.batcher.changeReadyCount(by: state.unstarted.count)
    for job in state.unstarted {
      let isSkipped = !state.skipped.isEmpty && state.skipped.remove(job.number) != nil
      let handler =
        isSkipped ? nil : handler ?? job.request.flatMap { state.shards[$0.shard]?.handler }
      state.tasks[job.number] = Task(executorPreference: HandlerContext.marker(for: job)) {
        await self.answer(job, with: handler)
      }
    }
    state.unstarted.removeAll(keepingCapacity: true)
  }

  private func answer(_ job: Job, with handler: Handler?) async {
    sender.hub.messages.batcher.changeReadyCount(by: -1)
    let start = MonotonicClock.now()
    var response = CallResponse.noListener
    if let handler, start < job.call.deadline, !Task.isCancelled, !sender.hub.isClosed {
      response = await HandlerContext.$current.withValue(HandlerContext(.answer(job), of: self)) {
        guard let tracer = sender.hub.messages.tracer else { return await handler(job) }
        return await tracer.trace(job.call) { await handler(job) }
      }
    }
    let (end, hasThrown) = (MonotonicClock.now(), response.errorText != nil)
    if hasThrown, !sender.hub.isClosed {
      let hasTimedOut = Task.isCancelled && end >= job.call.deadline
      sender.hub.failures.record(response, to: job.call, hasTimedOut: hasTimedOut)
    }
    if end < job.call.deadline { await sender.respond(response, to: job.call) }
    change(startsHandlers: true) { state, now in
      state.tasks[job.number] = nil
      state.server.handleEnd(of: job.number, time: end.since(start), hasThrown: hasThrown, now: now)
    }
  }
}

// MARK: Actions

extension Responder {
  /// Applies an action to the state, and returns what remains to be done after unlocking.
  private func prepare(_ action: ServerAction, _ state: inout State) -> (() -> Void)? {
    switch action {
    case .start(let job): state.unstarted.append(job)
    case .cancel(let number):
      if let task = state.tasks[number] { return task.cancel }
      state.skipped.insert(number)
    case .resume(let number, let refusal):
      return { [writer = state.writers[number]] in writer?.fulfill(refusal) }
    case .refuse(let call, let response):
      return { [sender] in
        sender.hub.messages.changeReceivers { $0.responses.append((response, call)) }
      }
    case .unload(let shard):
      return { [drained = state.shards[shard]?.drained] in drained?.fulfill(()) }
    case .reload(let shard): return { [lock = state.shards[shard]?.lock] in lock?.renew() }
    case .reportStuck(let count): return { self.recordStuckHandler(among: count) }
    }
    return nil
  }

  private func recordStuckHandler(among count: Int) {
    sender.hub.failures.record(
      \.stuckHandlers,
      as: .init(.stuck, topic),
      .warning,
      "a handler still runs after its caller's timeout",
      ["topic": topic, "count": "\(count)", "fix": "find out what the handler waits for"]
    ) { [isStuck] _, _ in isStuck.withLock { $0 } }
  }
}
