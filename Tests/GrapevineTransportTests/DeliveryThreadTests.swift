import Glibc
import GrapevineCore
import GrapevineTransport
import Testing

struct DeliveryThreadTests {
  /// Returns a closure that has `body` delivered once more.
  private func trigger(on thread: DeliveryThread, _ body: @escaping @Sendable () -> Void)
    -> @Sendable () -> Void
  {
    let pending = Locked(0)
    let delivery = Delivery(thread: thread, hasPending: { pending.withLock { $0 > 0 } }) {
      guard pending.withLock({ $0 > 0 }) else { return false }
      pending.withLock { $0 -= 1 }
      body()
      return true
    }
    return {
      pending.withLock { $0 += 1 }
      delivery.wake()
    }
  }

  @Test func `The thread that handled an event delivers it, but outside the loop`() throws {
    let loop = try EventLoop()
    let seen = Locked<(thread: UInt, isOnLoop: Bool)?>(nil)
    let fire = trigger(on: loop.delivery) {
      seen.withLockNotifying { $0 = (NativeThread.currentID, loop.isCurrent) }
    }
    let client = TestClient(
      UInt(0),
      onPoke: { thread, _ in
        thread = NativeThread.currentID
        fire()
      }
    )
    let id = try loop.add(client)
    defer { loop.remove(id) }
    loop.poke(id)
    #expect(try seen.waitForChange { $0 } == (client.state.withLock { $0 }, false))
  }

  @Test func `Commands and deadlines go on while a delivery waits for them`() throws {
    let loop = try EventLoop()
    let roundCount = Locked(0)
    let fire = trigger(on: loop.delivery) {
      let client = TestClient(
        false,
        onAttach: { _, context, id in
          context.setDeadline(MonotonicClock.now() + .microseconds(200), for: id)
        },
        onDeadline: { hasFired, _ in hasFired = true }
      )
      guard let id = try? loop.add(client) else { return }
      client.state.wait { $0 ? () : nil }
      loop.remove(id)
      roundCount.withLockNotifying { $0 += 1 }
    }
    for round in 1...100 {
      fire()
      try roundCount.waitForChange { $0 == round ? () : nil }
    }
  }

  @Test func `Deliveries from the loop and from other threads all run on one thread`() throws {
    let loop = try EventLoop()
    let threads = Locked<[UInt]>([])
    let fire = trigger(on: loop.delivery) {
      threads.withLockNotifying { $0.append(NativeThread.currentID) }
    }
    let id = try loop.add(TestClient(0, onPoke: { _, _ in fire() }))
    defer { loop.remove(id) }
    for round in 1...1_000 {
      loop.poke(id)
      fire()
      try threads.waitForChange { $0.count == 2 * round ? () : nil }
    }
    #expect(threads.withLock { Set($0).count } == 1)
  }

  @Test func `A delivery runs while its loop ends, and afterward`() throws {
    let count = Locked(0)
    let fire = trigger(on: try EventLoop().delivery) { count.withLockNotifying { $0 += 1 } }
    for round in 1...100 {
      fire()
      try count.waitForChange { $0 == round ? () : nil }
    }
  }

  @Test func `A delivery waits while no standby thread starts, and the loop goes on`() throws {
    let (mayStart, hasRun) = (Locked(false), Locked(false))
    let loop = try EventLoop { (body) throws(SystemError) in
      guard mayStart.withLock({ $0 }) else {
        throw SystemError(code: EAGAIN, operation: "pthread_create")
      }
      try DeliveryThread.startNative(body)
    }
    trigger(on: loop.delivery) { hasRun.withLockNotifying { $0 = true } }()
    let id = try loop.add(TestClient(0))
    #expect(!hasRun.withLock { $0 })
    mayStart.withLock { $0 = true }
    loop.remove(id)
    try hasRun.waitForChange { $0 ? () : nil }
  }
}
