import GrapevineCore
import GrapevineTransport

/// Runs a task for each question on one topic, limits their number, and cancels them at timeouts.
final class Responder: Sendable {
  typealias Handler = @Sendable (OpenQuestion) async -> CallResponse

  private struct Run {
    let task: Task<Void, Never>
    /// The caller's deadline, and after that the time at which the handler counts as stuck.
    var dueAt: Instant
    /// The number of outgoing calls that the handler is waiting for.
    var waitCount: Int = 0
    var hasExpired: Bool = false

    var isActive: Bool { waitCount == 0 && !hasExpired }
  }

  private struct State {
    /// The running handlers, without those that nobody waits for any more.
    var runs: [Int: Run] = [:]
    var lastNumber: Int = 0
    /// The number of runs that count toward `answerLimit`.
    var activeCount: Int = 0
    /// The number and the total payload size of all handlers that haven't returned.
    var open: (count: Int, size: Int) = (0, 0)
    var timerAt: Instant = .never
    var shedder: LoadShedder = LoadShedder()
    /// Applies when even `answerLimit` handlers are too many for whatever they wait for.
    var loadLimit: LoadLimit = LoadLimit()
    /// Until when `loadLimit` applies, because questions have timed out or were refused.
    var strainedUntil: Instant = .zero

    /// The load that a new handler finds, or nil if the responder is idle.
    var load: Int? { open.count < LoadLimit.idleCount ? nil : open.count }

    mutating func change(_ number: Int, _ body: (inout Run?) -> Void) {
      func change(_ run: inout Run?) -> Int {
        let wasActive = run?.isActive == true
        body(&run)
        return (run?.isActive == true ? 1 : 0) - (wasActive ? 1 : 0)
      }
      activeCount += change(&runs[number])
    }
  }

  /// How long after its caller's timeout a handler counts as stuck.
  static let stuckThreshold: Duration = .seconds(1)
  /// The shortest time between two scans for timeouts.
  private static let scanInterval: Duration = .milliseconds(10)

  let topic: String
  let inbox: Inbox<IncomingCall>
  private let answerLimit: Int
  /// How long a handler may run after its caller's timeout before it is cancelled.
  private let overtime: Duration
  private let sender: MessageSender
  private let state: Locked<State> = Locked(State())
  private let progress: Waiters = Waiters()
  private let timer: Waiters = Waiters()

  init(
    topic: String,
    _ inbox: Inbox<IncomingCall>,
    answerLimit: Int,
    overtime: Duration,
    sender: MessageSender
  ) {
    self.overtime = overtime
    self.topic = topic
    self.inbox = inbox
    self.answerLimit = answerLimit
    self.sender = sender
  }
}

// MARK: Running handlers

extension Responder {
  /// Answers questions until the inbox ends, and then waits for the handlers that aren't stuck.
  func serve(_ handler: @escaping Handler) async {
    let timer = Task { await runTimer() }
    defer { timer.cancel() }
    while true {
      await progress.wait(for: hasCapacity)
      guard case .element(let call)? = await inbox.next() else { break }
      if admits(call) {
        start(call, handler)
      } else {
        sender.hub.messages.changeReceivers { $0.shed(question: call) }
      }
    }
    await progress.wait(for: isIdle)
    for run in state.withLock({ Array($0.runs.values) }) { run.task.cancel() }
    await Task { await progress.wait(for: isIdle) }.value
  }

  private var isIdle: Bool { state.withLock { $0.runs.isEmpty } }

  /// Whether another handler may start.
  ///
  /// Handlers that don't count toward `answerLimit` are limited to the capacity of the inbox.
  private var hasCapacity: Bool {
    state.withLock { state in
      state.activeCount < answerLimit && state.open.count - state.activeCount < inbox.limit
        && (state.open.size < inbox.byteLimit || state.open.count < answerLimit)
    }
  }

  private func admits(_ call: IncomingCall) -> Bool {
    let isLast = inbox.count == 0
    return state.withLock { state in
      if isLast { state.shedder = LoadShedder() }
      let now = MonotonicClock.now()
      guard state.shedder.admits(call, now: now) else { return false }
      guard now < state.strainedUntil, let load = state.load,
        !state.loadLimit.admits(load: load, timeout: call.deadline.since(now), now: now)
      else { return true }
      state.strainedUntil = call.deadline
      return false
    }
  }

  private func start(_ call: IncomingCall, _ handler: @escaping Handler) {
    let isEarliest = state.withLock { state in
      let load = state.load
      state.lastNumber += 1
      state.open = (state.open.count + 1, state.open.size + call.message.payload.count)
      let question = OpenQuestion(call: call, number: state.lastNumber, responder: self)
      let task = Task { await answer(question, at: load, handler) }
      state.change(question.number) { $0 = Run(task: task, dueAt: call.deadline) }
      return exchange(&state.timerAt, with: min(state.timerAt, call.deadline)) > call.deadline
    }
    if isEarliest { timer.wake() }
  }

  private func answer(_ question: OpenQuestion, at load: Int?, _ handler: Handler) async {
    let (call, start) = (question.call, MonotonicClock.now())
    if start < call.deadline, !sender.hub.isClosed {
      let response = await OpenQuestion.$current.withValue(question) {
        guard let tracer = sender.hub.messages.tracer else { return await handler(question) }
        return await tracer.trace(call) { await handler(question) }
      }
      await sender.respond(response, to: call)
    }
    let now = MonotonicClock.now()
    state.withLock { state in
      state.open = (state.open.count - 1, state.open.size - call.message.payload.count)
      state.loadLimit.record(now.since(start), of: call.timeout, load: load, now: now)
      guard now >= call.deadline else { return }
      state.shedder.recordTimeout(after: call.timeout)
      if state.open.count + 1 >= answerLimit {
        state.strainedUntil = now.advanced(by: call.timeout)
      }
    }
    stopWaiting(for: question.number)
  }

  /// Forgets a handler, so that it delays neither other questions nor the node's leave.
  func stopWaiting(for number: Int) {
    var run: Run?
    state.withLock { $0.change(number) { run = $0.take() } }
    if run != nil { sender.hub.messages.changeReceivers { $0.questionCount -= 1 } }
    progress.wake()
  }

  func isAwaited(_ number: Int) -> Bool { state.withLock { $0.runs[number]?.hasExpired == false } }

  func cancel(_ number: Int) {
    guard let run = state.withLock({ $0.runs[number] }) else { return }
    run.task.cancel()
    if run.hasExpired { stopWaiting(for: number) }
  }

  func changeWaitCount(of number: Int, by difference: Int) {
    state.withLock { $0.change(number) { $0?.waitCount += difference } }
    progress.wake()
  }
}

// MARK: Timeouts

extension Responder {
  private func runTimer() async {
    while !Task.isCancelled {
      let time = state.withLock { $0.timerAt }
      if case let now = MonotonicClock.now(), now >= time {
        expire(now: now)
      } else {
        await timer.wait(until: time, on: sender.loop) { state.withLock { $0.timerAt < time } }
      }
    }
  }

  private func expire(now: Instant) {
    let due: [Int: Run] = state.withLock { state in
      let due = state.runs.filter { $0.value.dueAt <= now }
      for number in due.keys {
        state.change(number) { run in
          run?.hasExpired = true
          run?.dueAt = now + max(overtime, Self.stuckThreshold)
        }
      }
      state.timerAt = max(state.runs.values.map(\.dueAt).min() ?? .never, now + Self.scanInterval)
      return due
    }
    for (number, run) in due {
      if run.hasExpired || overtime == .zero { run.task.cancel() }
      if run.hasExpired { stopWaiting(for: number) }
    }
    progress.wake()
    for run in due.values where run.hasExpired { recordStuckHandler() }
  }

  private func recordStuckHandler() {
    let count = state.withLock { $0.open.count - $0.runs.count }
    sender.hub.failures.record(
      \.stuckHandlers,
      of: topic,
      .warning,
      "a handler still runs after its caller's timeout",
      ["topic": topic, "count": "\(count)", "fix": "find out what the handler waits for"]
    )
  }
}
