internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineTransport

/// Reloads a node's key file, and lists a file that is bad or open to all users as a problem.
final class KeyReloader: Sendable {
  private let file: KeyFile
  private let content: CommandHealth
  private let access: CommandHealth
  /// Waits for the file's mode to be mended; its lock also keeps reloads apart.
  private let watch: Locked<Task<Void, any Error>?> = Locked(nil)

  init(_ file: KeyFile, on node: Node) {
    self.file = file
    content = CommandHealth("reload", "--key-file", cure: "mend the file, and reload", on: node)
    access = CommandHealth("access", "--key-file", cure: "run chmod o-rw on it", on: node)
    watch.withLock { $0 = checkAccess() }
  }

  func handleSignal() { try? reload() }

  func reload() throws {
    try watch.withLock { watch in
      watch?.cancel()
      watch = checkAccess()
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

  private func checkAccess() -> Task<Void, any Error>? {
    access.show(exposure)
    guard let cause = exposure else { return nil }
    Diagnostics.warn(cause)
    return Task {
      while exposure != nil { try await Task.sleep(for: .seconds(10)) }
      access.show(nil)
    }
  }
}
