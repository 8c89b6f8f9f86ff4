internal import CGrapevineLinux
internal import Glibc
internal import GrapevineCore

extension System {
  /// epoll_create1(2), closed on exec.
  static func makeEpoll() throws(SystemError) -> Descriptor {
    Descriptor(rawValue: try call("epoll_create1") { epoll_create1(CInt(EPOLL_CLOEXEC)) })
  }

  /// eventfd(2), non-blocking and closed on exec.
  package static func makeEventCounter() throws(SystemError) -> Descriptor {
    let flags = CInt(EFD_CLOEXEC) | CInt(EFD_NONBLOCK)
    return Descriptor(rawValue: try call("eventfd") { eventfd(0, flags) })
  }

  /// timerfd_create(2) on the clock that ``MonotonicClock`` reads, non-blocking and closed on exec.
  static func makeTimer() throws(SystemError) -> Descriptor {
    let flags = CInt(TFD_CLOEXEC) | CInt(TFD_NONBLOCK)
    return Descriptor(
      rawValue: try call("timerfd_create") { timerfd_create(MonotonicClock.identifier, flags) }
    )
  }

  /// timerfd_settime(2): arms the timer to expire once, at `deadline`.
  static func arm(
    _ timer: borrowing Descriptor,
    at deadline: Instant
  ) throws(SystemError) {
    let raw = timer.rawValue
    var setting = itimerspec()
    // Use at least 1 ns, because zero would disarm the timer. Both times are in the past.
    let nanoseconds = max(deadline.nanoseconds, 1)
    setting.it_value.tv_sec = Int(nanoseconds / 1_000_000_000)
    setting.it_value.tv_nsec = Int(nanoseconds % 1_000_000_000)
    try call("timerfd_settime") {
      timerfd_settime(raw, CInt(TFD_TIMER_ABSTIME), &setting, nil)
    }
  }

  /// write(2): increments an eventfd.
  package static func signal(_ counter: borrowing Descriptor) throws(SystemError) {
    let raw = counter.rawValue
    var one: UInt64 = 1
    // Ignore `EAGAIN`: a saturated counter still wakes its reader.
    _ = try callNonBlocking("write") { write(raw, &one, MemoryLayout<UInt64>.size) }
  }

  /// read(2): resets an eventfd to zero.
  package static func clear(_ counter: borrowing Descriptor) throws(SystemError) {
    let raw = counter.rawValue
    var count: UInt64 = 0
    _ = try callNonBlocking("read") { read(raw, &count, MemoryLayout<UInt64>.size) }
  }

  /// fcntl(2) with `F_DUPFD_CLOEXEC`: duplicates a descriptor, closed on exec.
  package static func duplicate(_ descriptor: borrowing Descriptor) throws(SystemError)
    -> Descriptor
  {
    let raw = descriptor.rawValue
    return Descriptor(rawValue: try call("fcntl") { fcntl(raw, F_DUPFD_CLOEXEC, 0) })
  }

  /// epoll_ctl(2).
  static func control(
    _ epoll: borrowing Descriptor,
    _ action: CInt,
    _ descriptor: CInt,
    _ event: epoll_event
  ) throws(SystemError) {
    let raw = epoll.rawValue
    var event = event
    try call("epoll_ctl") { epoll_ctl(raw, action, descriptor, &event) }
  }

  /// epoll_wait(2): blocks without a timeout if `mayBlock`, and otherwise returns immediately.
  static func wait(
    _ epoll: borrowing Descriptor,
    into events: UnsafeMutableBufferPointer<epoll_event>,
    mayBlock: Bool
  ) throws(SystemError) -> Int {
    let raw = epoll.rawValue
    guard let first = events.baseAddress else { return 0 }
    return Int(
      try call("epoll_wait") { epoll_wait(raw, first, CInt(events.count), mayBlock ? -1 : 0) }
    )
  }

  /// clock_gettime(2) in nanoseconds.
  static func nanoseconds(of clock: clockid_t) -> UInt64 {
    var time = timespec()
    let result = clock_gettime(clock, &time)
    precondition(result == 0, "the kernel has no clock \(clock)")
    return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
  }

  /// getrandom(2): returns eight random bytes.
  static func randomNumber() -> UInt64 {
    var number: UInt64 = 0
    let size = MemoryLayout<UInt64>.size
    // Reads of up to 256 bytes are never short; they only block until the entropy pool is ready.
    let count = try? call("getrandom") { getrandom(&number, size, 0) }
    precondition(count == size, "the kernel gave no random bytes")
    return number
  }
}
