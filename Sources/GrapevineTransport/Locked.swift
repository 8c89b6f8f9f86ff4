internal import Glibc
internal import GrapevineCore

/// A value protected by a non-recursive mutex, with an optional condition variable.
///
/// This class replaces `Synchronization.Mutex`, for which the thread sanitizer reports false races
/// on Linux.
///
/// The class is `@unchecked Sendable` because the compiler can't verify that `value` is only
/// accessed while `mutex` is held.
@usableFromInline
package final class Locked<Value>: @unchecked Sendable {
  private let mutex: UnsafeMutablePointer<pthread_mutex_t>
  /// The condition variable, created by the first thread that waits; most locks never need it.
  private var condition: UnsafeMutablePointer<pthread_cond_t>?
  /// The mutex makes each access exclusive, so the runtime needn't check that.
  @usableFromInline @exclusivity(unchecked) var value: Value

  /// Creates a lock that protects `value`.
  package init(_ value: sending Value) {
    self.value = value
    mutex = .allocate(capacity: 1)
    Self.initialize(mutex)
  }

  private static func initialize(_ mutex: UnsafeMutablePointer<pthread_mutex_t>) {
    var attributes = pthread_mutexattr_t()
    check(pthread_mutexattr_init(&attributes), "pthread_mutexattr_init")
    defer { pthread_mutexattr_destroy(&attributes) }
    #if DEBUG
      // Makes recursive locking trap instead of deadlock.
      let kind = CInt(PTHREAD_MUTEX_ERRORCHECK)
      check(pthread_mutexattr_settype(&attributes, kind), "pthread_mutexattr_settype")
    #endif
    check(pthread_mutex_init(mutex, &attributes), "pthread_mutex_init")
  }

  private func conditionForWaiting() -> UnsafeMutablePointer<pthread_cond_t> {
    if let condition { return condition }
    var attributes = pthread_condattr_t()
    Self.check(pthread_condattr_init(&attributes), "pthread_condattr_init")
    defer { pthread_condattr_destroy(&attributes) }
    Self.check(pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC), "pthread_condattr_setclock")
    let new = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)
    Self.check(pthread_cond_init(new, &attributes), "pthread_cond_init")
    condition = new
    return new
  }

  @inline(__always)
  private static func check(_ code: CInt, _ operation: StaticString) {
    if code != 0 { fail(operation, code) }
  }

  deinit {
    if let condition { pthread_cond_destroy(condition) }
    pthread_mutex_destroy(mutex)
    condition?.deallocate()
    mutex.deallocate()
  }
}

extension Locked {
  /// Runs `body` with exclusive access to the value.
  @inlinable
  package func withLock<Result: ~Copyable, Failure: Error>(
    _ body: (inout Value) throws(Failure) -> Result
  ) throws(Failure) -> Result {
    lock()
    defer { unlock() }
    return try body(&value)
  }

  /// Runs `body`, then wakes every thread that waits on the value.
  package func withLockNotifying<Result: ~Copyable, Failure: Error>(
    _ body: (inout Value) throws(Failure) -> Result
  ) throws(Failure) -> Result {
    lock()
    defer {
      if let condition { pthread_cond_broadcast(condition) }
      unlock()
    }
    return try body(&value)
  }

  /// Blocks until `body` returns non-nil; `body` runs now and after each `withLockNotifying`.
  package func wait<Result>(until body: (inout Value) -> Result?) -> Result {
    lock()
    defer { unlock() }
    while true {
      if let result = body(&value) { return result }
      pthread_cond_wait(conditionForWaiting(), mutex)
    }
  }

  /// Like `wait(until:)`, but returns nil once `limit` has elapsed.
  package func wait<Result>(
    atMost limit: Duration,
    until body: (inout Value) -> Result?
  ) -> Result? {
    let end = System.nanoseconds(of: CLOCK_MONOTONIC) + min(limit.wholeNanoseconds, 1 << 62)
    var time = timespec(tv_sec: Int(end / 1_000_000_000), tv_nsec: Int(end % 1_000_000_000))
    lock()
    defer { unlock() }
    while true {
      if let result = body(&value) { return result }
      let code = pthread_cond_timedwait(conditionForWaiting(), mutex, &time)
      if code == ETIMEDOUT { return body(&value) }
    }
  }

  @usableFromInline
  func lock() {
    Self.check(pthread_mutex_lock(mutex), "pthread_mutex_lock")
  }

  @usableFromInline
  func unlock() {
    Self.check(pthread_mutex_unlock(mutex), "pthread_mutex_unlock")
  }
}

@inline(never)
private func fail(_ operation: StaticString, _ code: CInt) -> Never {
  preconditionFailure("\(operation) failed: \(code)")
}
