internal import Glibc

/// Reports a node's state to systemd, as sd_notify(3) does.
enum ServiceManager {
  static let variable: String = "NOTIFY_SOCKET"

  /// Sends a state such as `READY=1`; does nothing without a service manager.
  static func notify(_ state: String) {
    guard let name = getenv(variable).map({ String(cString: $0) }),
      let socket = try? UnixAddress.makeSocket(SOCK_DGRAM),
      UnixAddress(path: name.hasPrefix("@") ? "\0\(name.dropFirst())" : name).connect(socket)
        == nil,
      File.wait(for: POLLOUT, on: socket.descriptor, atMost: .seconds(1))
    else { return }
    withExtendedLifetime(socket) {
      _ = send(socket.descriptor, state, state.utf8.count, CInt(MSG_DONTWAIT | MSG_NOSIGNAL))
    }
  }
}
