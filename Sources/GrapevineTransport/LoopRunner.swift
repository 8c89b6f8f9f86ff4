internal import CGrapevineLinux
internal import GrapevineCore

/// Runs an event loop's commands, deadlines and events, on one thread at a time.
final class LoopRunner {
  private let shared: EventLoop.Shared
  private let context: EventLoop.Context
  private let events: UnsafeMutableBufferPointer<epoll_event>
  private let streamEvents: UnsafeMutableBufferPointer<epoll_event>
  /// The number of client callbacks since the streams were last polled.
  @exclusivity(unchecked) private var callbackCount = 0
  private var commands: [LoopCommand] = []
  @exclusivity(unchecked) private var hasOwner = true
  /// When the timer expires.
  @exclusivity(unchecked) private var armedDeadline = Instant.never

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

extension LoopRunner {
  /// Whether the `EventLoop` has been released and no clients remain.
  var hasEnded: Bool { !hasOwner && context.clientCount == 0 }

  /// Handles the events that are ready, and returns whether there were any.
  @discardableResult
  func runOnce(mayBlock: Bool) -> Bool {
    let count = EventLoop.require("wait") {
      try shared.epoll.wait(into: events, mayBlock: mayBlock)
    }
    guard count > 0 else { return false }
    shared.markAwake()
    context.polledAt = MonotonicClock.now()
    handleEvents(count: count)
    prepare()
    return true
  }

  /// Runs what is due, and makes sure that all further work shows as an event.
  func prepare() {
    runCommands()
    let now = MonotonicClock.now()
    fireDeadlines(at: now)
    let deadline = context.earliestDeadline
    guard deadline > now, shared.prepareToSleep() else { return shared.signal() }
    guard deadline != armedDeadline, deadline != .never else { return }
    EventLoop.require("set its timer") { try System.arm(shared.timer, at: deadline) }
    armedDeadline = deadline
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
    let count = EventLoop.require("look at its streams") {
      try shared.streamEpoll.wait(into: streamEvents, mayBlock: false)
    }
    for event in streamEvents[..<count] {
      context.dispatch(RegistrationID(rawValue: event.data.u64), Readiness(event))
      runCommands()
    }
  }
}
