internal import Glibc
internal import GrapevineCommandLine

/// The address of a Unix socket: a path, or an abstract name that begins with a zero byte.
struct UnixAddress: Sendable {
  /// The longest path in bytes.
  static let sizeLimit: Int = 107

  let path: String

  static func makeSocket(_ type: __socket_type = SOCK_STREAM) throws -> File {
    try File(socket(AF_UNIX, CInt(type.rawValue | SOCK_CLOEXEC.rawValue), 0))
  }

  /// Connects the socket; returns `errno` if that fails.
  func connect(_ socket: File) -> CInt? { call(Glibc.connect, socket) ? nil : errno }

  /// Returns whether the socket is bound; otherwise `errno` says why not.
  func bind(_ socket: File) -> Bool { call(Glibc.bind, socket) }

  private func call(_ function: (CInt, UnsafePointer<sockaddr>, socklen_t) -> CInt, _ socket: File)
    -> Bool
  {
    var address = sockaddr_un()
    address.sun_family = sa_family_t(AF_UNIX)
    let name = path.utf8.prefix(Self.sizeLimit)
    withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: name) }
    let size = socklen_t(MemoryLayout<sa_family_t>.size + name.count)
    return withUnsafePointer(to: address) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        function(socket.descriptor, $0, size) == 0
      }
    }
  }
}
