internal import Glibc

/// The process's ID, executable and host name.
enum ProcessIdentity {
  static var pid: Int { Int(getpid()) }

  /// The executable as the user typed it, for hints, because `grapevine` may not be on `PATH`.
  static var executable: String { ByteText.word(CommandLine.arguments.first ?? "grapevine") }

  /// The host name, or `node` if it is unavailable.
  static var hostName: String {
    var buffer = [CChar](repeating: 0, count: 256)
    guard gethostname(&buffer, buffer.count - 1) == 0 else { return "node" }
    let bytes = buffer.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
    // Truncate, so that a node name still has space for the port or PID suffix.
    let name = String(decoding: bytes.prefix(200), as: UTF8.self)
    return name.isEmpty ? "node" : name
  }
}
