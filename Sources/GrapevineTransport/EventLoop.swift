internal import CGrapevineLinux
internal import Synchronization

/// An event loop: one thread that waits for sockets and deadlines on behalf of many clients.
///
/// The thread exits and closes its descriptors once this object has been released and no client is
/// attached. Every method may be called from any thread, including the loop's own.
package final class EventLoop: Sendable {
  /// Runs callbacks that may block.
  package let delivery: DeliveryThread
  private let shared: Shared
  private let spareOutboxes = Locked<[DatagramOutbox]>([])

  /// Starts a loop.
  ///
  /// - Parameters:
  ///   - name: The thread's name in debuggers, truncated to 15 bytes.
  ///   - startStandby: Starts the standby thread; tests can replace it.
  /// - Throws: A system error if a descriptor or the thread can't be created.
  package init(
    name: String = "grapevine",
    startStandby: @escaping DeliveryThread.Starter = DeliveryThread.startNative
  ) throws(SystemError) {
    let shared = try Shared()
    let delivery = DeliveryThread(shared, start: startStandby)
    try NativeThread.start(name: name) { delivery.run(shared) }
    (self.shared, self.delivery) = (shared, delivery)
  }

  deinit {
    shared.submit(.ownerReleased)
  }
}

extension EventLoop {
  /// Whether the caller runs the loop now; a delivery doesn't.
  package var isCurrent: Bool { shared.isCurrent }

  /// Adds a client and blocks until it is attached; must not be called on the loop's thread.
  ///
  /// - Throws: The error from `attach`, in which case the client is not added.
  package func add(_ client: any EventLoopClient) throws(SystemError) -> ClientID {
    precondition(!isCurrent, "the loop would wait for itself")
    let id = shared.makeClientID()
    let reply = Locked<Result<Void, SystemError>?>(nil)
    shared.submit(.add(client, id, reply))
    try reply.wait { $0 }.get()
    return id
  }

  /// Removes a client and blocks until it is detached; the client receives no callbacks afterwards.
  ///
  /// On the loop's thread, this method only schedules the removal, because the caller may be the
  /// client that is being removed. Removing a client twice has no effect.
  package func remove(_ id: ClientID) {
    guard !isCurrent else {
      removeSoon(id)
      return
    }
    let reply = Locked<Bool>(false)
    shared.submit(.remove(id, reply))
    reply.wait { $0 ? () : nil }
  }

  /// Removes a client without waiting until it is detached.
  package func removeSoon(_ id: ClientID) {
    shared.submit(.remove(id, nil))
  }

  /// Returns an empty outbox from the pool, for use outside the loop's thread.
  package func acquireOutbox() -> DatagramOutbox {
    spareOutboxes.withLock { $0.popLast() } ?? DatagramOutbox()
  }

  /// Puts an emptied outbox back into the pool.
  package func releaseOutbox(_ outbox: DatagramOutbox) {
    spareOutboxes.withLock { boxes in
      if boxes.count < Self.spareOutboxLimit { boxes.append(outbox) }
    }
  }

  private static let spareOutboxLimit = 4

  /// Schedules a call to the client's `poked` on the loop's thread.
  package func poke(_ id: ClientID) {
    shared.submit(.poke(id))
  }

  /// Makes a system call that can fail only for an invalid argument, which is a bug.
  static func require<Result>(_ purpose: StaticString, _ call: () throws -> Result) -> Result {
    do {
      return try call()
    } catch {
      preconditionFailure("an event loop can't \(purpose): \(error)")
    }
  }
}

/// A request to the loop's thread, which any thread can submit.
enum LoopCommand: Sendable {
  case add(any EventLoopClient, ClientID, Locked<Result<Void, SystemError>?>)
  case remove(ClientID, Locked<Bool>?)
  case poke(ClientID)
  case ownerReleased
}

extension EventLoop {
  /// The state that the loop's thread shares with other threads.
  final class Shared: Sendable {
    let epoll: Epoll
    /// A nested epoll instance for listeners and connections, registered with ``epoll``.
    ///
    /// It is separate so that many busy datagram sockets can't starve the streams.
    let streamEpoll: Epoll
    let timer: Descriptor
    /// Contains only ``epoll``, for the thread that stands by during deliveries.
    private let standby: Epoll
    private let wakeUp: Descriptor
    private let commands = Locked<[LoopCommand]>([])
    /// Whether `commands` is non-empty; can be read without the lock.
    private let hasPendingCommands = Atomic<Bool>(false)
    /// Whether the thread is blocked or about to block, and so must be woken through `wakeUp`.
    private let isAsleep = Atomic<Bool>(false)
    private let threadID = Atomic<UInt>(0)
    private let nextClientID = Atomic<Int>(0)

    static let wakeUpRegistration = RegistrationID(rawValue: .max)
    static let timerRegistration = RegistrationID(rawValue: .max - 1)
    static let streamsRegistration = RegistrationID(rawValue: .max - 2)

    init() throws(SystemError) {
      epoll = try Epoll()
      streamEpoll = try Epoll()
      standby = try Epoll()
      timer = try System.makeTimer()
      wakeUp = try System.makeEventCounter()
      try epoll.addSignal(wakeUp, as: Self.wakeUpRegistration)
      try epoll.addSignal(timer, as: Self.timerRegistration)
      try epoll.add(streamEpoll.rawDescriptor, .readable, as: Self.streamsRegistration)
      try standby.add(epoll.rawDescriptor, [], as: Self.wakeUpRegistration)
    }

    var isCurrent: Bool { threadID.load(ordering: .relaxed) == NativeThread.currentID }

    /// Records the calling thread as the loop's thread.
    func adoptThread() {
      threadID.store(NativeThread.currentID, ordering: .relaxed)
    }

    func disownThread() { threadID.store(0, ordering: .relaxed) }

    func makeClientID() -> ClientID {
      ClientID(rawValue: nextClientID.add(1, ordering: .relaxed).newValue)
    }

    /// Enqueues a command, and wakes the loop's thread if it is asleep.
    func submit(_ command: LoopCommand) {
      commands.withLock {
        $0.append(command)
        hasPendingCommands.store(true, ordering: .relaxed)
      }
      wake()
    }

    /// Wakes the loop if it is asleep.
    func wake() {
      if isAsleep.exchange(false, ordering: .acquiringAndReleasing) { signal() }
    }

    /// Wakes the loop, even if it is not marked as asleep.
    func signal() { require("be woken") { try System.signal(wakeUp) } }

    /// Sets whether the loop's events end ``waitOnStandby()``.
    func setStandby(isOn: Bool) {
      require("switch its standby") {
        try standby.modify(epoll.rawDescriptor, isOn ? .readable : [], as: Self.wakeUpRegistration)
      }
    }

    func waitOnStandby() {
      withUnsafeTemporaryAllocation(of: epoll_event.self, capacity: 1) { events in
        _ = require("stand by") { try standby.wait(into: events, mayBlock: true) }
      }
    }

    /// Whether commands are pending; a thread always sees the commands that it submitted itself.
    var hasCommands: Bool { hasPendingCommands.load(ordering: .relaxed) }

    /// Moves all commands into an empty array by swapping, so that both buffers are reused.
    func drainCommands(into drained: inout [LoopCommand]) {
      commands.withLock {
        swap(&$0, &drained)
        hasPendingCommands.store(false, ordering: .relaxed)
      }
    }

    /// Marks the thread as asleep; returns false instead if commands are pending.
    ///
    /// No wake-up is lost: the lock ensures that any thread that submits a command after the check
    /// sees `isAsleep` set.
    func prepareToSleep() -> Bool {
      isAsleep.store(true, ordering: .releasing)
      guard !commands.withLock({ $0.isEmpty }) else { return true }
      isAsleep.store(false, ordering: .relaxed)
      return false
    }

    func markAwake() {
      isAsleep.store(false, ordering: .relaxed)
    }
  }
}
