internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineTransport

/// Reloads a node's key file, and lists a file that is bad or open to all users as a problem.
final class KeyReloader: Sendable {
  private let file: KeyFile
  private let content: CommandHealth
  private let access: CommandHealth
  /// The last warning about the file's mode; the lock also serializes reloads.
  private let reported: Locked<String?> = Locked(nil)

  private static let accessCheckInterval: Duration = .seconds(20)

  init(_ file: KeyFile, on node: Node) {
    self.file = file
    content = CommandHealth("reload", "--key-file", cure: "mend the file, and reload", on: node)
    access = CommandHealth("access", "--key-file", cure: "run chmod o-rw on it", on: node)
    checkAccess()
    Task { [weak self] in
      repeat {
        try await Task.sleep(for: Self.accessCheckInterval)
      } while self?.checkAccess() != nil
    }
  }

  func handleSignal() { try? reload() }

  func reload() throws {
    checkAccess()
    try reported.withLock { _ in
      do {
        try file.reload()
        content.show(nil)
      } catch {
        content.show("\(error)")
        Diagnostics.fail("\(error)")
        throw error
      }
    }
  }

  private var exposure: String? {
    var info = stat()
    guard stat(file.path, &info) == 0, info.st_mode & (S_IROTH | S_IWOTH) != 0 else { return nil }
    let verb = info.st_mode & S_IWOTH == 0 ? "read" : "write"
    return "all users can \(verb) the key file “\(Argument(file.path))”"
  }

  private func checkAccess() {
    reported.withLock { [cause = exposure] reported in
      access.show(cause)
      if cause != exchange(&reported, with: cause) { cause.map(Diagnostics.warn) }
    }
  }
}
