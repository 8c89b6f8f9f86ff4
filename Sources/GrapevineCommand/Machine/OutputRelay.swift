internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineTransport

/// Descriptors for the output of handlers and watchers, which never block if the log stalls.
enum OutputRelay {
  static let standardOutput: CInt = relay(to: STDOUT_FILENO, through: .standardOutput)
  static let standardError: CInt = relay(to: STDERR_FILENO, through: .standardError)

  /// Returns a pipe that feeds the queue, or `target` itself if that is no pipe or socket.
  private static func relay(to target: CInt, through queue: OutputQueue) -> CInt {
    var info = stat()
    guard fstat(target, &info) == 0, [S_IFIFO, S_IFSOCK].contains(info.st_mode & S_IFMT) else {
      return target
    }
    do {
      let (reader, writer) = try File.pair(pipe)
      try NativeThread.start(name: "relay") {
        withExtendedLifetime(writer) {
          while let bytes = reader.read() { queue.append(bytes: Array(bytes)) }
        }
      }
      return writer.descriptor
    } catch {
      return target
    }
  }
}
