import Glibc

/// A loopback TCP port that is bound, but not by a node.
final class SilentListener: Sendable {
  private let descriptor: CInt
  /// The address and port.
  let address: String

  /// The port could not be bound.
  struct NoPort: Error {}

  /// Binds `port`, or a free port if it is 0.
  ///
  /// If `accepts` is true, connections succeed but never receive data; otherwise they are refused.
  init(accepts: Bool, port: UInt16 = 0) throws(NoPort) {
    descriptor = socket(AF_INET, CInt(SOCK_STREAM.rawValue), 0)
    var isReused: CInt = 1
    // Connections of the port's previous owner may still linger.
    // A port that doesn't listen must go without this, or a node could listen on it too.
    if accepts || port != 0 {
      setsockopt(
        descriptor,
        SOL_SOCKET,
        SO_REUSEADDR,
        &isReused,
        socklen_t(MemoryLayout<CInt>.size)
      )
    }
    var address = sockaddr_in()
    address.sin_port = port.bigEndian
    address.sin_family = sa_family_t(AF_INET)
    address.sin_addr.s_addr = in_addr_t(0x7F00_0001).bigEndian
    var size = socklen_t(MemoryLayout<sockaddr_in>.size)
    let descriptor = descriptor
    let isBound = withUnsafeMutablePointer(to: &address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { pointer in
        bind(descriptor, pointer, size) == 0 && getsockname(descriptor, pointer, &size) == 0
      }
    }
    self.address = "127.0.0.1:\(UInt16(bigEndian: address.sin_port))"
    guard isBound, !accepts || listen(descriptor, 16) == 0 else { throw NoPort() }
  }

  deinit {
    close(descriptor)
  }

  /// Whether a client has connected.
  var hasVisitor: Bool {
    var request = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
    return poll(&request, 1, 0) == 1
  }
}
