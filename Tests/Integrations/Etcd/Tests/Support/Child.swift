import Foundation
import Synchronization

/// A temporary folder, deleted with this object.
final class Folder: Sendable {
  let path = NSTemporaryDirectory() + "grapevine-etcd-" + UUID().uuidString

  init() throws {
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
  }

  deinit { try? FileManager.default.removeItem(atPath: path) }

  subscript(name: String) -> String { "\(path)/\(name)" }
}

/// A process that is killed when this object or the test process ends.
final class Child: Sendable {
  /// Serializes launches and keeps a high descriptor open, so that other tests' descriptors don't
  /// leak into a child.
  ///
  /// Foundation closes a child's descriptors only up to the highest that it saw just before.
  static let launching = Mutex(fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 900))

  private let process = Process()
  private let folder: Folder

  init(_ command: [String]) async throws {
    folder = try Folder()
    try Data().write(to: URL(filePath: folder["output"]))
    let file = try FileHandle(forWritingTo: URL(filePath: folder["output"]))
    defer { try? file.close() }
    process.executableURL = URL(filePath: "/usr/bin/env")
    process.arguments = ["setpriv", "--pdeathsig", "KILL"] + command
    // Neither a proxy nor the settings of another etcd are inherited.
    process.environment = [
      "PATH": "\(environment["PATH"] ?? "/usr/bin"):/usr/sbin", "ETCD_UNSUPPORTED_ARCH": "arm64",
    ]
    process.standardOutput = file
    process.standardError = file
    try await withCheckedThrowingContinuation {
      [process] (started: CheckedContinuation<Void, any Error>) in
      // The kernel kills the child when the thread that started it ends.
      Thread.detachNewThread {
        let exit = DispatchSemaphore(value: 0)
        process.terminationHandler = { _ in exit.signal() }
        let result = Result { try Child.launching.withLock { _ in try process.run() } }
        started.resume(with: result)
        if case .success = result { exit.wait() }
      }
    }
  }

  deinit { signal(SIGKILL) }

  var id: Int32 { process.processIdentifier }
  var isRunning: Bool { process.isRunning }
  var output: String {
    String(
      decoding: FileManager.default.contents(atPath: folder["output"]) ?? Data(),
      as: UTF8.self
    )
  }

  func pause() { signal(SIGSTOP) }
  func resume() { signal(SIGCONT) }

  func kill() async throws {
    signal(SIGKILL)
    try await eventually("process \(id) ends") { !isRunning }
  }

  /// Runs a command that must succeed, and returns its output.
  @discardableResult
  static func run(_ command: [String]) async throws -> String {
    let child = try await Child(command)
    try await eventually("\(command) ends") { !child.isRunning }
    guard child.process.terminationStatus == 0 else { throw Failure("\(command): \(child.output)") }
    return child.output
  }

  private func signal(_ number: Int32) {
    if isRunning { Glibc.kill(id, number) }
  }
}
