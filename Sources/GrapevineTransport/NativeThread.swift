internal import CGrapevineLinux
internal import Glibc

/// A POSIX thread for work that may block.
package struct NativeThread: ~Copyable {
  private let thread: pthread_t

  /// Starts a thread that runs `body` and exits; the caller must ``join()`` it.
  ///
  /// The thread blocks all signals except faults and `SIGPROF`, so the program's other signal
  /// handlers run only on the program's own threads.
  ///
  /// - Parameters:
  ///   - name: The thread's name in debuggers, truncated to 15 bytes.
  ///   - body: The closure to run.
  /// - Throws: A system error if the thread can't be created.
  package init(name: String, _ body: @escaping @Sendable () -> Void) throws(SystemError) {
    var blocked = sigset_t()
    var previousMask = sigset_t()
    sigfillset(&blocked)
    for fault in [SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV, SIGSYS, SIGPROF] {
      sigdelset(&blocked, fault)
    }
    // A new thread inherits the mask.
    pthread_sigmask(SIG_SETMASK, &blocked, &previousMask)
    defer { pthread_sigmask(SIG_SETMASK, &previousMask, nil) }
    var thread = pthread_t()
    let start = Unmanaged.passRetained(ThreadStart(name: name, body: body))
    let code = pthread_create(&thread, nil, runThread, start.toOpaque())
    guard code == 0 else {
      start.release()
      throw SystemError(code: code, operation: "pthread_create")
    }
    self.thread = thread
  }

  /// Starts a detached thread, which nobody joins.
  package static func start(
    name: String,
    _ body: @escaping @Sendable () -> Void
  ) throws(SystemError) {
    pthread_detach(try NativeThread(name: name, body).thread)
  }

  /// Waits until the thread has finished.
  package consuming func join() { pthread_join(thread, nil) }

  /// The calling thread's ID, which is unique among running threads.
  package static var currentID: UInt { UInt(pthread_self()) }
}

private final class ThreadStart {
  let name: String
  let body: @Sendable () -> Void

  init(name: String, body: @escaping @Sendable () -> Void) {
    self.name = name
    self.body = body
  }
}

private func runThread(_ argument: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
  guard let argument else { return nil }
  let start = Unmanaged<ThreadStart>.fromOpaque(argument).takeRetainedValue()
  var name = Array(start.name.utf8.prefix(15)).map { CChar(bitPattern: $0) }
  name.append(0)
  // The name only helps debugging, so errors are ignored.
  _ = grapevine_set_thread_name(&name)
  start.body()
  return nil
}
