internal import Glibc

/// The process ID and the host name, from which default node names are built.
enum ProcessIdentity {
  static var pid: Int { Int(getpid()) }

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
