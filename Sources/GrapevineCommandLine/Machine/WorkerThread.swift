internal import Glibc

/// A POSIX thread for blocking or CPU-bound work.
package struct WorkerThread: ~Copyable {
  private typealias Body = @Sendable () -> Void
  private let thread: pthread_t

  /// Starts a thread that runs `body`.
  ///
  /// - Throws: ``CommandError`` if the system can't create a thread.
  package init(_ body: @escaping @Sendable () -> Void) throws {
    let job = UnsafeMutablePointer<Body>.allocate(capacity: 1)
    job.initialize(to: body)
    var thread = pthread_t()
    let code = pthread_create(&thread, nil, { WorkerThread.run($0) }, job)
    guard code == 0 else {
      job.deinitialize(count: 1).deallocate()
      throw CommandError("can't start a thread: \(String(cString: strerror(code)))")
    }
    self.thread = thread
  }

  /// Waits until the thread has finished.
  package consuming func join() {
    pthread_join(thread, nil)
  }

  /// Detaches the thread, so that its resources are freed when it finishes.
  package consuming func detach() {
    pthread_detach(thread)
  }

  /// The number of online processors.
  package static var processorCount: Int { max(1, Int(sysconf(CInt(_SC_NPROCESSORS_ONLN)))) }

  private static func run(_ job: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
    // Give signal handlers an alternate stack, so that they can run after a stack overflow.
    var stack = stack_t(ss_sp: malloc(65_536), ss_flags: 0, ss_size: 65_536)
    sigaltstack(&stack, nil)
    job?.assumingMemoryBound(to: Body.self).move()()
    job?.deallocate()
    stack.ss_flags = CInt(SS_DISABLE)
    sigaltstack(&stack, nil)
    free(stack.ss_sp)
    return nil
  }
}
