import TestSupport
import Glibc
import GrapevineTransport

/// A child process whose standard input and output are connected to ``socket``.
///
/// The process is killed when this object is released. The socket's reader must close it.
final class ChildProcess: Sendable {
  let id: pid_t
  /// The parent's end of the socket pair, which no other child inherits.
  let socket: CInt
  private let isGone = Locked(false)

  /// Starts the program that the first word names, either as a path or as a name on `PATH`.
  init(_ words: [String]) throws(SystemFailure) {
    (id, socket) = try spawnOnSocket(words)
  }

  deinit {
    end()
  }
}

extension ChildProcess {
  func signal(_ number: CInt) {
    isGone.withLock { isGone in
      precondition(!isGone && kill(id, number) == 0, "there is no process \(id)")
    }
  }

  /// Kills the process and reaps it.
  func end() {
    isGone.withLock { isGone in
      guard !isGone else { return }
      isGone = true
      kill(id, SIGKILL)
      var status: CInt = 0
      waitpid(id, &status, 0)
    }
  }

  /// The processor time used so far, in steps of 10 ms, or zero if the process has ended.
  var processorTime: Duration {
    guard let file = fopen("/proc/\(id)/stat", "r") else { return .zero }
    defer { fclose(file) }
    let bytes = [UInt8](unsafeUninitializedCapacity: 1_000) { buffer, count in
      count = fread(buffer.baseAddress, 1, buffer.count, file)
    }
    // Skip the process name, which is in parentheses and may contain any character.
    let text = String(decoding: bytes, as: UTF8.self).split(separator: ")").last ?? ""
    let ticks = text.split(separator: " ").dropFirst(11).prefix(2).compactMap { Int($0) }
    return .milliseconds(ticks.reduce(0, +) * 1_000 / sysconf(CInt(_SC_CLK_TCK)))
  }
}
