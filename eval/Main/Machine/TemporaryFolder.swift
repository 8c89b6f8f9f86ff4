internal import EvalScenarios
internal import Glibc
internal import GrapevineCommand
internal import GrapevineCommandLine
internal import GrapevineTransport

/// A private temporary directory that is deleted, with its files, on deinitialization.
struct TemporaryFolder: ~Copyable {
  let path: String
  /// The paths of all temporary directories that currently exist.
  private static let paths = Locked<[String]>([])

  init() throws {
    let base = getenv("TMPDIR").map { String(cString: $0) } ?? "/tmp"
    var name = Array("\(base)/grapevine-eval-XXXXXX".utf8CString)
    // Under the lock, a signal can't come between making the folder and listing it.
    path = try TemporaryFolder.paths.withLock { paths in
      guard mkdtemp(&name) != nil else {
        throw CommandError(action: "make a folder in", path: base)
      }
      let path = String(decoding: name.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
      paths.append(path)
      return path
    }
  }

  deinit {
    TemporaryFolder.remove(path)
    TemporaryFolder.paths.withLock { [path] paths in paths.removeAll { $0 == path } }
  }

  private static func remove(_ path: String) {
    // After a signal, the other threads go on and may still add a file.
    for _ in 0..<8 {
      guard let folder = opendir(path) else { return }
      while let entry = readdir(folder) {
        let name = entry.pointer(to: \.d_name).map(UnsafeRawPointer.init)
        if let name { unlinkat(dirfd(folder), name, 0) }
      }
      closedir(folder)
      guard rmdir(path) != 0 else { return }
    }
  }
}

extension TemporaryFolder {
  /// Makes SIGHUP, SIGINT and SIGTERM delete all temporary directories before ending the process.
  ///
  /// Call this before starting any thread. A dedicated thread waits for the signals, because the
  /// cleanup isn't async-signal-safe.
  static func removeAllOnSignal() throws {
    let signals = StopSignals()
    try NativeThread.start(name: "signals") {
      let signal = signals.next()
      paths.withLock { paths in
        for path in paths { remove(path) }
        StopSignals.exitProcess(signal)
      }
    }
  }
}
