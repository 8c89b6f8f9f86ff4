import GrapevineCore
import Glibc
import GrapevineTransport

/// Finds a node's sockets among those passed by systemd socket activation.
extension BoundSockets {
  /// The sockets that systemd passed to this process for a node; nil if it passed none.
  ///
  /// Give the socket unit one `ListenDatagram=` and one `ListenStream=` with the same address, and
  /// `FileDescriptorName=grapevine`. With the transport ``Node/Transport/streams``, one
  /// `ListenStream=` is enough.
  ///
  /// If no unit has that name, the call uses sockets without a `FileDescriptorName=`, provided the
  /// choice is unambiguous. Either exactly one UDP socket must share its address and port with a
  /// TCP listener, or a TCP listener must be the only socket passed.
  ///
  /// Every call returns the same sockets, so only one node can use them. Child processes don't
  /// inherit the passed sockets.
  ///
  /// - Throws: ``NodeError`` with the code `invalidConfiguration` if no passed socket fits, or the
  ///   choice is ambiguous. The error lists all passed sockets.
  public static func fromSystemd() throws(NodeError) -> BoundSockets? {
    try passed(named: nil)
  }

  /// The sockets that systemd passed to this process under a name; nil if it passed no sockets.
  ///
  /// Use this method if several nodes of one process get their sockets from systemd. The name is
  /// the unit's `FileDescriptorName=`, which defaults to the unit's own name, such as `web.socket`.
  /// Otherwise the method works like ``fromSystemd()``.
  ///
  /// - Throws: ``NodeError`` with the code `invalidConfiguration`, as ``fromSystemd()`` does.
  public static func fromSystemd(named name: String) throws(NodeError) -> BoundSockets? {
    try passed(named: name)
  }

  /// The `FileDescriptorName=` to look for if the caller gives no name.
  private static let preferredName = "grapevine"
  /// The first descriptor that systemd passes, right after standard error.
  private static let firstDescriptor: Int32 = 3
  private static let descriptorLimit: Int32 = 1_024

  /// The passed sockets, inspected only once because a closed descriptor's number can be reused.
  private static let passed: [PassedSocket]? = {
    guard number("LISTEN_PID") == UInt64(getpid()),
      let count = number("LISTEN_FDS").map({ Int32(clamping: $0) }), count > 0
    else { return nil }
    // Compare the pidfd ID too: PIDs are reused, and containers have their own PID namespace.
    if let expected = number("LISTEN_PIDFDID"), let own = System.pidfdID, expected != own {
      return nil
    }
    let names = variable("LISTEN_FDNAMES")?.split(separator: ":", omittingEmptySubsequences: false)
    return (0..<min(count, descriptorLimit)).map { index in
      let name = names.flatMap { $0.count > index ? String($0[Int(index)]) : nil }
      return PassedSocket(descriptor: firstDescriptor + index, name: name ?? "unknown")
    }
  }()

  /// The chosen sockets, keyed by listener descriptor.
  ///
  /// Calls that choose the same sockets get the same object, so only one node can claim them.
  private static let chosen = Locked<[Int32: BoundSockets]>([:])

  private static func passed(named name: String?) throws(NodeError) -> BoundSockets? {
    guard let passed else { return nil }
    let sockets = try choose(among: passed, named: name)
    return chosen.withLock { chosen in
      if let known = chosen[sockets.listener] { return known }
      chosen[sockets.listener] = sockets
      return sockets
    }
  }

  /// Chooses a node's sockets among those that were passed.
  package static func choose(
    among all: [PassedSocket],
    named name: String?
  ) throws(NodeError) -> BoundSockets {
    let named = all.filter { $0.name == name ?? preferredName }
    let candidates = named.isEmpty && name == nil ? all.filter(\.hasDefaultName) : named
    let datagrams = candidates.filter { $0.role == .datagrams }
    let listeners = candidates.filter { $0.role == .listener }
    let pairs = datagrams.flatMap { socket in
      listeners.filter { $0.endpoint == socket.endpoint }.map { (socket.descriptor, $0.descriptor) }
    }
    if pairs.count == 1 { return BoundSockets(datagrams: pairs[0].0, listener: pairs[0].1) }
    // Accept an unnamed listener only if it is the only socket passed. Otherwise it probably
    // belongs to another service.
    if datagrams.isEmpty, listeners.count == 1, !named.isEmpty || all.count == 1 {
      return BoundSockets(listener: listeners[0].descriptor)
    }
    throw NodeError(
      .invalidConfiguration,
      value: all.map(\.description).joined(separator: ", "),
      reason: "\(pairs.isEmpty ? "none" : "more than one pair") of the sockets that systemd passed "
        + "can be this node's" + (name.map { " under the name “\($0)”" } ?? "")
        + ": give one unit `ListenDatagram=` and `ListenStream=` with the same address, and "
        + "`FileDescriptorName=\(name ?? preferredName)`"
    )
  }

  private static func number(_ name: String) -> UInt64? { variable(name).flatMap { UInt64($0) } }

  private static func variable(_ name: String) -> String? {
    getenv(name).map { String(cString: $0) }
  }
}

/// A descriptor passed by systemd, marked close-on-exec so that child processes don't inherit it.
package struct PassedSocket: Sendable, CustomStringConvertible {
  let descriptor: Int32
  let name: String
  /// The kind of socket; nil if a node can't use it.
  let role: System.SocketRole?
  let endpoint: Endpoint?

  package init(descriptor: Int32, name: String) {
    System.closeOnExec(descriptor)
    self.descriptor = descriptor
    self.name = name
    let found = System.role(of: descriptor)
    role = found?.role
    endpoint = found?.endpoint
  }

  /// Whether the socket's unit has no `FileDescriptorName=`.
  ///
  /// In that case systemd passes the unit's own name, and other service managers pass no name.
  var hasDefaultName: Bool { name == "unknown" || name.hasSuffix(".socket") }

  /// The socket as `3 “web.socket” (TCP [::]:7000)`.
  package var description: String {
    let kind =
      switch role {
      case .datagrams: "UDP"
      case .listener: "TCP"
      case nil: "neither UDP nor a TCP listener"
      }
    return "\(descriptor) “\(name)” (\(kind)\(endpoint.map { " \($0)" } ?? ""))"
  }
}
