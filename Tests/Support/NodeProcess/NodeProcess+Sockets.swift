import CallFilter
import Glibc
import Grapevine
import GrapevineCore
import GrapevineTransport

// Commands that imitate how service managers, container runtimes and other processes treat a node's
// sockets.
extension NodeProcess {
  /// Executes a command; returns false if it is unknown.
  static func executeSocketCommand(_ words: [String], _ node: Node) -> Bool {
    switch words.first {
    case "refuse":
      // refuse CALL…
      for call in words.dropFirst() {
        let error = call_filter_refuse(call, EPERM)
        guard error == 0 else {
          say("failed to refuse \(call): \(error)")
          return true
        }
      }
      say("refused \(words.dropFirst().joined(separator: " "))")
    case "shut-down":
      // shut-down [datagrams] [listener] [sending]
      // List the sockets first, or the replacement of one could be shut down too.
      let roles = (0..<CInt(256)).map { ($0, System.role(of: $0)?.role) }
      let count = roles.count { descriptor, role in
        switch role {
        case .datagrams where words.contains("datagrams"): shutDown(descriptor, SHUT_RDWR)
        case .datagrams where words.contains("sending"): shutDown(descriptor, SHUT_WR)
        case .listener where words.contains("listener"): shutDown(descriptor, SHUT_RDWR)
        default: false
        }
      }
      say("shut-down \(count)")
    case "set-late" where words.count == 2:
      // set-late MILLISECONDS: blocks the event loop that long, so that this thread sends first.
      let pause = UInt32(words[1]) ?? 0
      let version = try? node.runtime.withEngine { (engine, now) throws(StateError) -> Version in
        usleep(pause * 1_000)
        return try engine.update([.set("late", to: "\(now.nanoseconds)")], now: now)
      }
      say("version \(version ?? 0)")
    case "connect" where words.count == 2:
      // connect ADDRESS: connects and sends nothing, like a TCP health check.
      let raw = socket(AF_INET, CInt(SOCK_STREAM.rawValue), 0)
      let target = SocketAddress(Endpoint(words[1]) ?? Endpoint(ipv4: 0, port: 0), isIPv6: false)
      let isConnected = target.withPointer { Glibc.connect(raw, $0, $1) } == 0
      say(isConnected ? "connected" : "failed to connect")
    case "lookup" where words.count == 2:
      switch Resolver.systemLookUp(words[1], 7_000) {
      case .success(let found): say("lookup \(found.map(\.description).joined(separator: " "))")
      case .failure(let error): say("lookup failed \(error)")
      }
    default:
      return false
    }
    return true
  }

  /// Shuts a socket down through a duplicate descriptor, as another process could.
  private static func shutDown(_ descriptor: CInt, _ ways: Int) -> Bool {
    let duplicate = dup(descriptor)
    guard duplicate >= 0 else { return false }
    // On an unconnected socket, this takes effect even though it fails with ENOTCONN.
    shutdown(duplicate, CInt(ways))
    close(duplicate)
    return true
  }

  /// Blocks the creation of a family's sockets; exits if that fails.
  static func refuse(family: CInt, with error: CInt) {
    guard call_filter_refuse_family(family, error) == 0 else { exit(3) }
  }

  /// Imitates systemd socket activation: binds descriptors 3 to 5 and sets the `LISTEN_` variables.
  ///
  /// They are another service's listener on `port + 1`, and a UDP socket and a listener on `port`.
  static func activate(port: UInt16, names: String) -> BoundSockets? {
    let sockets = [(SOCK_STREAM, port + 1), (SOCK_DGRAM, port), (SOCK_STREAM, port)]
    for (index, (type, port)) in sockets.enumerated() {
      let raw = socket(AF_INET, CInt(type.rawValue), 0)
      let address = SocketAddress(Endpoint(ipv4: 0, port: port), isIPv6: false)
      guard address.withPointer({ bind(raw, $0, $1) }) == 0 else { exit(3) }
      if type == SOCK_STREAM { listen(raw, 5) }
      let place = CInt(3 + index)
      if raw != place {
        dup2(raw, place)
        close(raw)
      }
    }
    setenv("LISTEN_PID", "\(getpid())", 1)
    setenv("LISTEN_FDS", "3", 1)
    setenv("LISTEN_FDNAMES", names, 1)
    do {
      return try BoundSockets.fromSystemd()
    } catch {
      say("failed \(error)")
      exit(3)
    }
  }
}
