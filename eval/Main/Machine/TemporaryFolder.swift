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
    guard mkdtemp(&name) != nil else {
      throw CommandError(action: "make a folder in", path: base)
    }
    path = String(decoding: name.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
    TemporaryFolder.paths.withLock { [path] paths in paths.append(path) }
  }

  deinit {
    TemporaryFolder.remove(path)
    TemporaryFolder.paths.withLock { [path] paths in paths.removeAll { $0 == path } }
  }

  private static func remove(_ path: String) {
    if let folder = opendir(path) {
      while let entry = readdir(folder) {
        let name = entry.pointer(to: \.d_name).map(UnsafeRawPointer.init)
        if let name { unlinkat(dirfd(folder), name, 0) }
      }
      closedir(folder)
    }
    rmdir(path)
  }
}

extension TemporaryFolder {
  /// Makes SIGHUP, SIGINT and SIGTERM delete all temporary directories before ending the process.
  ///
  /// Call this before starting any thread. A dedicated thread waits for the signals, because the
  /// cleanup isn't async-signal-safe.
  static func removeAllOnSignal() throws {
    let signals = StopSignals()
    _ = try WorkerThread {
      let signal = signals.next()
      for path in paths.withLock({ $0 }) { remove(path) }
      StopSignals.exitProcess(signal)
    }
  }
}
