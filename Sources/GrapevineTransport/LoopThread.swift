internal import CGrapevineLinux
internal import GrapevineCore

/// The body of an event loop's thread: runs commands, fires deadlines and dispatches events.
final class LoopThread {
  private let shared: EventLoop.Shared
  private let context: EventLoop.Context
  private let events: UnsafeMutableBufferPointer<epoll_event>
  private let streamEvents: UnsafeMutableBufferPointer<epoll_event>
  /// The number of client callbacks since the streams were last polled.
  private var callbackCount = 0
  private var commands: [LoopCommand] = []
  private var hasOwner = true
  /// When the timer expires; the timer is not rearmed if it would only fire too early.
  private var armedDeadline = Instant.never

  /// The maximum number of events per iteration; further events wait for the next iteration.
  private static let eventLimit = 128
  /// The maximum number of datagram and deadline callbacks between two polls of the streams.
  private static let callbackLimit = 32

  init(_ shared: EventLoop.Shared) {
    self.shared = shared
    context = EventLoop.Context(shared)
    events = .allocate(capacity: Self.eventLimit)
    streamEvents = .allocate(capacity: Self.eventLimit)
  }

  deinit {
    streamEvents.deallocate()
    events.deallocate()
  }
}

extension LoopThread {
  /// Runs until the `EventLoop` has been released and no clients remain.
  func run() {
    shared.adoptThread()
    while true {
      runCommands()
      guard hasOwner || context.clientCount > 0 else { return }
      let now = MonotonicClock.now()
      fireDeadlines(at: now)
      let count = waitForEvents(now: now)
      context.polledAt = MonotonicClock.now()
      handleEvents(count: count)
    }
  }

  /// Runs the pending commands; called after every callback, since a callback may remove a client.
  private func runCommands() {
    guard shared.hasCommands else { return }
    shared.drainCommands(into: &commands)
    for command in commands {
      switch command {
      case .add(let client, let id, let reply):
        let result = Result { () throws(SystemError) in try context.add(client, as: id) }
        reply.withLockNotifying { $0 = result }
      case .remove(let id, let reply):
        context.remove(id)
        reply?.withLockNotifying { $0 = true }
      case .poke(let id):
        context.poke(id)
      case .ownerReleased:
        hasOwner = false
      }
    }
    // Releases the clients that the commands retain.
    commands.removeAll(keepingCapacity: true)
  }

  /// Calls the clients whose deadlines have expired.
  ///
  /// The number of calls is capped at the number of clients, so that a client that keeps setting
  /// its deadline in the past can't starve the others.
  private func fireDeadlines(at now: Instant) {
    for _ in 0..<context.clientCount {
      guard context.fireDeadline(at: now) else { return }
      runCommands()
      countCallback()
    }
  }

  /// Blocks until there is work to do; returns the number of events.
  private func waitForEvents(now: Instant) -> Int {
    let deadline = context.earliestDeadline
    let isIdle = deadline > now && shared.prepareToSleep()
    defer { shared.markAwake() }
    do {
      if isIdle, deadline < armedDeadline || armedDeadline <= now, deadline != .never {
        try System.arm(shared.timer, at: deadline)
        armedDeadline = deadline
      }
      return try shared.epoll.wait(into: events, mayBlock: isIdle)
    } catch {
      // `EINTR` is retried, and any other error means an invalid argument, which is a bug.
      preconditionFailure("an event loop can't wait: \(error)")
    }
  }

  private func handleEvents(count: Int) {
    for event in events[..<count] {
      let id = RegistrationID(rawValue: event.data.u64)
      switch id {
      case EventLoop.Shared.wakeUpRegistration: break
      case EventLoop.Shared.timerRegistration: armedDeadline = .never
      case EventLoop.Shared.streamsRegistration: pollStreams()
      default:
        context.dispatch(id, Readiness(event))
        runCommands()
        countCallback()
      }
    }
  }

  /// Counts a callback, and polls the streams every `callbackLimit` callbacks so that the streams
  /// don't starve.
  private func countCallback() {
    callbackCount += 1
    if callbackCount >= Self.callbackLimit { pollStreams() }
  }

  private func pollStreams() {
    callbackCount = 0
    do {
      let count = try shared.streamEpoll.wait(into: streamEvents, mayBlock: false)
      for event in streamEvents[..<count] {
        context.dispatch(RegistrationID(rawValue: event.data.u64), Readiness(event))
        runCommands()
      }
    } catch {
      preconditionFailure("an event loop can't look at its streams: \(error)")
    }
  }
}
