internal import CGrapevineLinux
internal import Glibc

/// Catches POSIX signals, and calls a closure in place of each signal's usual action.
///
/// Any number of watches can catch the same signal. SIGINT is caught only once, so that a second
/// Ctrl-C ends a program that hangs.
package struct SignalWatch: Sendable {
  private struct Registry {
    var handlers: [CInt: [Int: @Sendable () -> Void]] = [:]
    var lastID = 0
    var hasThread = false
  }

  private static let registry = Locked(Registry())

  private let id: Int

  /// Catches `signals` until ``cancel()``; `handler` runs on a thread that all watches share.
  package init(_ signals: Set<CInt>, _ handler: @escaping @Sendable () -> Void) throws(SystemError)
  {
    id = try Self.registry.withLock { (registry) throws(SystemError) in
      if !registry.hasThread, !signals.isEmpty {
        try NativeThread.start(name: "grapevine-sig") { Self.dispatch() }
        registry.hasThread = true
      }
      registry.lastID += 1
      // `nohup` and shells protect a process from its terminal by ignoring its signals.
      for signal in signals where signal == SIGTERM || !Self.isIgnored(signal) {
        if registry.handlers[signal] == nil { grapevine_catch_signal(signal) }
        registry.handlers[signal, default: [:]][registry.lastID] = handler
      }
      return registry.lastID
    }
  }

  /// Cancels the watch; a signal that has no watches left gets its previous action back.
  package func cancel() {
    Self.registry.withLock { registry in
      for signal in registry.handlers.keys {
        registry.handlers[signal]?[id] = nil
        if registry.handlers[signal]?.isEmpty == true { Self.restore(signal, &registry) }
      }
    }
  }

  package static func isIgnored(_ signal: CInt) -> Bool {
    var action = sigaction()
    sigaction(signal, nil, &action)
    // Swift does not import SIG_IGN, which is the function pointer with address 1.
    return withUnsafeBytes(of: action.__sigaction_handler) { $0.load(as: UInt.self) } == 1
  }

  private static func restore(_ signal: CInt, _ registry: inout Registry) {
    if registry.handlers.removeValue(forKey: signal) != nil { grapevine_restore_signal(signal) }
  }

  private static func endOnNextInterrupt(_ registry: inout Registry) {
    // The kernel never applies a signal's default action to the first process of a container.
    guard getpid() == 1 else { return restore(SIGINT, &registry) }
    let exit: @Sendable () -> Void = { _exit(128 + SIGINT) }
    registry.handlers[SIGINT] = registry.handlers[SIGINT]?.mapValues { _ in exit }
  }

  private static func dispatch() {
    while true {
      let signal = grapevine_wait_for_signal()
      let handlers = registry.withLock { registry in
        defer { if signal == SIGINT { endOnNextInterrupt(&registry) } }
        return registry.handlers[signal] ?? [:]
      }
      for handler in handlers.values { handler() }
    }
  }
}
