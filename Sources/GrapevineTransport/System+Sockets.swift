internal import CGrapevineLinux
internal import Glibc
package import GrapevineCore

extension System {
  static let datagramType = CInt(SOCK_DGRAM.rawValue)
  static let streamType = CInt(SOCK_STREAM.rawValue)
  private static let socketFlags = CInt(SOCK_NONBLOCK.rawValue) | CInt(SOCK_CLOEXEC.rawValue)

  /// socket(2), non-blocking and closed on exec.
  static func socket(isIPv6: Bool, type: CInt) throws(SystemError) -> Descriptor {
    let raw = try call("socket") {
      Glibc.socket(isIPv6 ? AF_INET6 : AF_INET, type | socketFlags, 0)
    }
    return Descriptor(rawValue: raw)
  }

  /// Creates a socket to bind to `endpoint`; for `[::]` the socket is dual-stack.
  static func socket(for endpoint: Endpoint, type: CInt) throws(SystemError) -> Descriptor {
    let descriptor = try socket(isIPv6: endpoint.isIPv6, type: type)
    if endpoint.isIPv6 {
      let isIPv6Only: CInt = endpoint.isUnspecified ? 0 : 1
      try setOption(descriptor, CInt(IPPROTO_IPV6), IPV6_V6ONLY, to: isIPv6Only)
    }
    return descriptor
  }

  /// Takes ownership of a bound IP socket of the given type, and makes it non-blocking and closed
  /// on exec.
  ///
  /// Any other kind of descriptor is left untouched.
  static func adopt(_ raw: CInt, type: CInt) throws(SystemError) -> Descriptor {
    let operation = "use descriptor \(raw)"
    guard let actualType = socketOption(of: raw, SO_TYPE),
      let domain = socketOption(of: raw, SO_DOMAIN)
    else { throw SystemError(code: ENOTSOCK, operation: operation) }
    guard actualType == type else { throw SystemError(code: EPROTOTYPE, operation: operation) }
    guard domain == AF_INET || domain == AF_INET6 else {
      throw SystemError(code: EAFNOSUPPORT, operation: operation)
    }
    let descriptor = Descriptor(rawValue: raw)
    let flags = try call("fcntl") { fcntl(raw, F_GETFL) }
    try call("fcntl") { fcntl(raw, F_SETFL, flags | O_NONBLOCK) }
    try call("fcntl") { fcntl(raw, F_SETFD, FD_CLOEXEC) }
    let endpoint = try boundEndpoint(of: descriptor)
    guard endpoint.port != 0 else {
      throw SystemError(code: EDESTADDRREQ, operation: operation)
    }
    if endpoint.isIPv6, endpoint.isUnspecified,
      try option(descriptor, CInt(IPPROTO_IPV6), IPV6_V6ONLY) != 0
    {
      // Reject an IPv6-only socket, because the advertised address may be IPv4.
      throw SystemError(
        code: EAFNOSUPPORT,
        operation: operation + ", which takes no IPv4 (systemd: BindIPv6Only=both)"
      )
    }
    return descriptor
  }

  /// bind(2).
  static func bind(
    _ descriptor: borrowing Descriptor,
    to endpoint: Endpoint
  ) throws(SystemError) {
    let address = SocketAddress(endpoint, isIPv6: endpoint.isIPv6)
    let raw = descriptor.rawValue
    do {
      try call("bind") { address.withPointer { Glibc.bind(raw, $0, $1) } }
    } catch {
      throw error.withOperation("bind \(endpoint)")
    }
  }

  /// listen(2).
  static func listen(
    _ descriptor: borrowing Descriptor,
    backlog: CInt
  ) throws(SystemError) {
    let raw = descriptor.rawValue
    try call("listen") { Glibc.listen(raw, backlog) }
  }

  /// connect(2) with `AF_UNSPEC`: stops listening and clears the shutdown state.
  ///
  /// The socket stays bound.
  static func disconnect(_ descriptor: borrowing Descriptor) throws(SystemError) {
    let raw = descriptor.rawValue
    var address = sockaddr()
    address.sa_family = sa_family_t(AF_UNSPEC)
    let size = socklen_t(MemoryLayout<sockaddr>.size)
    try call("connect") { Glibc.connect(raw, &address, size) }
  }

  /// getsockname(2).
  static func boundEndpoint(
    of descriptor: borrowing Descriptor
  ) throws(SystemError) -> Endpoint {
    let raw = descriptor.rawValue
    var address = SocketAddress()
    try call("getsockname") { address.withMutablePointer { Glibc.getsockname(raw, $0, $1) } }
    guard let endpoint = address.endpoint else {
      throw SystemError(code: EAFNOSUPPORT, operation: "getsockname")
    }
    return endpoint
  }

  /// accept4(2), non-blocking and closed on exec; returns nil if no connection is pending.
  static func accept(
    _ descriptor: borrowing Descriptor,
    source address: inout SocketAddress
  ) throws(SystemError) -> Descriptor? {
    let raw = descriptor.rawValue
    let accepted = try callNonBlocking("accept4") {
      address.withMutablePointer { grapevine_accept4(raw, $0, $1, socketFlags) }
    }
    guard let accepted else { return nil }
    return Descriptor(rawValue: accepted)
  }

  /// setsockopt(2) with an integer.
  static func setOption(
    _ descriptor: borrowing Descriptor,
    _ level: CInt,
    _ option: CInt,
    to value: CInt
  ) throws(SystemError) {
    let raw = descriptor.rawValue
    var value = value
    try call("setsockopt") {
      setsockopt(raw, level, option, &value, socklen_t(MemoryLayout<CInt>.size))
    }
  }

  /// setsockopt(2) with `SO_LINGER`: a later close discards unsent data and resets the connection.
  static func resetOnClose(_ descriptor: borrowing Descriptor) throws(SystemError) {
    let raw = descriptor.rawValue
    var value = linger(l_onoff: 1, l_linger: 0)
    try call("setsockopt") {
      setsockopt(raw, SOL_SOCKET, SO_LINGER, &value, socklen_t(MemoryLayout<linger>.size))
    }
  }

  /// getsockopt(2) for an integer option.
  static func option(
    _ descriptor: borrowing Descriptor,
    _ level: CInt,
    _ option: CInt
  ) throws(SystemError) -> CInt {
    let raw = descriptor.rawValue
    var value: CInt = 0
    var size = socklen_t(MemoryLayout<CInt>.size)
    try call("getsockopt") { getsockopt(raw, level, option, &value, &size) }
    return value
  }

  /// recvmmsg(2): returns the number of messages received, or nil if none is pending.
  ///
  /// If an older seccomp filter rejects recvmmsg(2), this method falls back to recvmsg(2) and
  /// receives a single message.
  static func receive(
    _ descriptor: borrowing Descriptor,
    into messages: UnsafeMutableBufferPointer<grapevine_message>
  ) throws(SystemError) -> Int? {
    let raw = descriptor.rawValue
    let flags = CInt(MSG_DONTWAIT)
    do {
      let count = try callNonBlocking("recvmmsg") {
        grapevine_recvmmsg(raw, messages.baseAddress, CUnsignedInt(messages.count), flags)
      }
      return count.map { Int($0) }
    } catch {
      guard error.isCallRejected else { throw error }
      let size = try callNonBlocking("recvmsg") { recvmsg(raw, &messages[0].header, flags) }
      guard let size else { return nil }
      messages[0].length = CUnsignedInt(size)
      return 1
    }
  }

  /// sendmmsg(2): returns the number of messages sent, or nil if the socket buffer is full.
  ///
  /// This method throws if the first message fails. If a seccomp filter rejects sendmmsg(2), the
  /// method falls back to sendmsg(2) and sends only the first message.
  static func send(
    _ descriptor: borrowing Descriptor,
    _ messages: UnsafeMutableBufferPointer<grapevine_message>
  ) throws(SystemError) -> Int? {
    let raw = descriptor.rawValue
    let flags = CInt(MSG_DONTWAIT) | CInt(MSG_NOSIGNAL)
    do {
      let count = try callNonBlocking("sendmmsg") {
        grapevine_sendmmsg(raw, messages.baseAddress, CUnsignedInt(messages.count), flags)
      }
      return count.map { Int($0) }
    } catch {
      // A firewall causes the same error codes as a seccomp filter. If a firewall rejected the
      // packet, the fallback fails too.
      guard error.isCallRejected else { throw error }
      return try callNonBlocking("sendmsg") { sendmsg(raw, &messages[0].header, flags) }.map { _ in
        1
      }
    }
  }

  /// sendmsg(2) on a stream: returns the number of bytes sent, or nil if the socket buffer is full.
  static func send(
    _ descriptor: borrowing Descriptor,
    _ vectors: UnsafeMutableBufferPointer<iovec>
  ) throws(SystemError) -> Int? {
    let raw = descriptor.rawValue
    var header = msghdr()
    header.msg_iov = vectors.baseAddress
    header.msg_iovlen = vectors.count
    let flags = CInt(MSG_DONTWAIT) | CInt(MSG_NOSIGNAL)
    return try callNonBlocking("sendmsg") { sendmsg(raw, &header, flags) }
  }

  /// recv(2): returns the number of bytes read, zero at end of stream, or nil if it would block.
  static func receive(
    _ descriptor: borrowing Descriptor,
    into buffer: UnsafeMutableRawBufferPointer
  ) throws(SystemError) -> Int? {
    let raw = descriptor.rawValue
    return try callNonBlocking("recv") {
      recv(raw, buffer.baseAddress, buffer.count, CInt(MSG_DONTWAIT))
    }
  }

  /// shutdown(2) of the sending side.
  static func shutdownSending(_ descriptor: borrowing Descriptor) throws(SystemError) {
    let raw = descriptor.rawValue
    try call("shutdown") { shutdown(raw, CInt(SHUT_WR)) }
  }
}

extension System {
  /// The role of an IP socket.
  package enum SocketRole: Sendable {
    case datagrams
    case listener
  }

  /// Returns a socket's role and address; nil unless it is a UDP socket or a TCP listener.
  package static func role(of raw: CInt) -> (role: SocketRole, endpoint: Endpoint)? {
    var address = SocketAddress()
    guard address.withMutablePointer({ Glibc.getsockname(raw, $0, $1) }) == 0,
      let endpoint = address.endpoint
    else { return nil }
    return switch socketOption(of: raw, SO_TYPE) {
    case datagramType: (.datagrams, endpoint)
    case streamType where socketOption(of: raw, SO_ACCEPTCONN) == 1: (.listener, endpoint)
    default: nil
    }
  }

  /// fcntl(2) with `FD_CLOEXEC`: keeps child processes from inheriting the descriptor.
  package static func closeOnExec(_ raw: CInt) {
    _ = fcntl(raw, F_SETFD, FD_CLOEXEC)
  }

  /// poll(2): returns whether the socket's receiving side is shut down or an error is pending.
  static func hasHungUp(_ descriptor: borrowing Descriptor) -> Bool {
    let hangUpEvents = CShort(EPOLLHUP.rawValue | EPOLLERR.rawValue | EPOLLRDHUP.rawValue)
    var state = pollfd(fd: descriptor.rawValue, events: hangUpEvents, revents: 0)
    let count = try? call("poll") { poll(&state, 1, 0) }
    return count == 1 && state.revents & hangUpEvents != 0
  }

  /// getsockopt(2) for an integer; returns nil instead of trapping if `raw` is not a socket.
  private static func socketOption(of raw: CInt, _ option: CInt) -> CInt? {
    var (value, size): (CInt, _) = (0, socklen_t(MemoryLayout<CInt>.size))
    return getsockopt(raw, SOL_SOCKET, option, &value, &size) == 0 ? value : nil
  }
}
