internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineTransport

/// Reloads a node's key file, and lists one that is bad, unread or open to all users as a problem.
final class KeyReloader: Sendable {
  private struct State {
    /// The last warning about the file's mode.
    var exposure: String?
    /// Why the last reload failed.
    var failure: String?
  }

  private let file: KeyFile
  private let content: CommandHealth
  private let access: CommandHealth
  /// The lock also serializes reloads.
  private let state: Locked<State> = Locked(State())

  private static let checkInterval: Duration = .seconds(2)

  init(_ file: KeyFile, on node: Node) {
    self.file = file
    let cures = (
      content: "make sure that the file is right, and reload",
      access: "run chmod o-rw on it, or give its Secret's volume the defaultMode 0440"
    )
    content = CommandHealth("reload", "--key-file", cure: cures.content, on: node)
    access = CommandHealth("access", "--key-file", cure: cures.access, on: node)
    check()
    Task { [weak self] in
      repeat { try await Task.sleep(for: Self.checkInterval) } while self?.check() != nil
    }
  }

  func handleSignal() { try? reload() }

  func reload() throws {
    defer { check() }
    try state.withLock { state in
      do {
        try file.reload()
        state.failure = nil
      } catch {
        state.failure = "\(error)"
        Diagnostics.fail("\(error)")
        throw error
      }
    }
  }

  private func check() {
    state.withLock { state in
      let (mode, name) = (Self.mode(of: file.path), "the key file “\(Argument(file.path))”")
      // A pipe can be read only once.
      let isUnread = mode & S_IFMT == S_IFREG && file.hasChanged
      content.show(state.failure ?? (isUnread ? "\(name) has changed since it was read" : nil))
      let verb = mode & S_IWOTH == 0 ? "read" : "write"
      let cause =
        mode & (S_IROTH | S_IWOTH) != 0 && isInOpenFolder ? "all users can \(verb) \(name)" : nil
      access.show(cause)
      if cause != exchange(&state.exposure, with: cause) { cause.map(Diagnostics.warn) }
    }
  }

  /// Whether all users can enter each folder on the way to the file.
  private var isInOpenFolder: Bool {
    guard let resolved = realpath(file.path, nil) else { return false }
    defer { free(resolved) }
    let path = String(cString: resolved)
    return path.indices.allSatisfy {
      path[$0] != "/" || Self.mode(of: String(path[...$0])) & S_IXOTH != 0
    }
  }

  /// Returns 0 for a file that doesn't exist.
  private static func mode(of path: String) -> mode_t {
    var info = stat()
    return stat(path, &info) == 0 ? info.st_mode : 0
  }
}
