internal import Glibc

/// Prints what a thread was working on when the process traps.
///
/// A trap raises a fatal signal. The handler writes the thread's prepared message, using only calls
/// that are safe in a signal handler, and then restores the previous handler.
enum TrapReport {
  private static let signals = [SIGILL, SIGTRAP, SIGABRT, SIGSEGV, SIGBUS, SIGFPE]

  /// The thread-local key under which each thread stores its message as a C string.
  private static let key: pthread_key_t = {
    var key = pthread_key_t()
    let code = pthread_key_create(&key) { free($0) }
    precondition(code == 0, "no key for threads: \(code)")
    return key
  }()

  /// The address of an array of the previous signal actions, indexed by signal number.
  private static let previousActions: UInt = {
    let actions = UnsafeMutablePointer<sigaction>.allocate(capacity: 65)
    actions.initialize(repeating: sigaction(), count: 65)
    for signal in signals {
      var action = sigaction()
      action.__sigaction_handler.sa_handler = { TrapReport.handleSignal($0) }
      action.sa_flags = SA_ONSTACK
      sigaction(signal, &action, actions + Int(signal))
    }
    return UInt(bitPattern: actions)
  }()

  /// Installs the signal handlers.
  static func install() {
    _ = key
    _ = previousActions
  }

  /// Sets the message to print if the calling thread traps, or clears it if `line` is nil.
  static func setMessage(_ line: String?) {
    let previous = pthread_getspecific(key)
    pthread_setspecific(key, line.flatMap { strdup($0) })
    free(previous)
  }

  /// Handles a fatal signal without allocating or taking a lock.
  private static func handleSignal(_ signal: CInt) {
    if let line = pthread_getspecific(key) { _ = write(STDERR_FILENO, line, strlen(line)) }
    guard let actions = UnsafeMutablePointer<sigaction>(bitPattern: previousActions) else { return }
    // Restore the previous action. The faulting instruction traps again when this handler returns.
    sigaction(signal, actions + Int(signal), nil)
  }
}
