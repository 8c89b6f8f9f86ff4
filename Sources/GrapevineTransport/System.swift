internal import CGrapevineLinux
internal import Glibc
internal import GrapevineCore

/// Wrappers for the package's system calls, and the only code that reads `errno`.
///
/// An interrupted call is retried, a call that would block returns nil, and other errors are
/// thrown. `EBADF`, `EFAULT` and `ENOTSOCK` trap instead: they indicate a bug in this package,
/// which may already have affected an unrelated descriptor.
///
/// Functions that read `errno` are never inlined, because the compiler could otherwise cache the
/// thread-local address of `errno` and use that address on another thread.
package enum System {
  /// Makes a system call, retrying on `EINTR` and throwing any other error.
  @discardableResult
  static func call<Result: BinaryInteger>(
    _ operation: StaticString,
    _ body: () -> Result
  ) throws(SystemError) -> Result {
    guard let result = try callNonBlocking(operation, body) else { throw error(EAGAIN, operation) }
    return result
  }

  /// Like `call`, but returns nil if the system call would block.
  @inline(never)
  static func callNonBlocking<Result: BinaryInteger>(
    _ operation: StaticString,
    _ body: () -> Result
  ) throws(SystemError) -> Result? {
    while true {
      let result = body()
      guard result < 0 else { return result }
      let code = errno
      guard code != EINTR else { continue }
      guard code != EAGAIN, code != EWOULDBLOCK else { return nil }
      throw error(code, operation)
    }
  }

  /// connect(2): returns whether the connection was established immediately.
  ///
  /// After `EINTR` the attempt continues in the background, as it does after `EINPROGRESS`.
  @inline(never)
  static func connect(
    _ descriptor: borrowing Descriptor,
    _ address: SocketAddress
  ) throws(SystemError) -> Bool {
    let result = address.withPointer { Glibc.connect(descriptor.rawValue, $0, $1) }
    guard result != 0 else { return true }
    let code = errno
    guard code != EINPROGRESS, code != EINTR else { return false }
    throw error(code, "connect")
  }

  /// close(2).
  ///
  /// It is never retried, because Linux releases the descriptor even if the call fails.
  @inline(never)
  static func close(_ rawDescriptor: CInt) {
    let result = Glibc.close(rawDescriptor)
    precondition(result == 0 || errno != EBADF, "descriptor \(rawDescriptor) was not open")
  }

  /// getaddrinfo(3): appends the addresses of `host` to `endpoints`.
  ///
  /// - Returns: Zero or an `EAI` error code, and for `EAI_SYSTEM` also the value of `errno`.
  @inline(never)
  static func addresses(
    of host: String,
    port: UInt16,
    into endpoints: inout [Endpoint]
  ) -> (code: CInt, systemCode: CInt) {
    var hints = addrinfo()
    hints.ai_family = AF_UNSPEC
    hints.ai_socktype = datagramType
    var list: UnsafeMutablePointer<addrinfo>?
    let code = getaddrinfo(host, nil, &hints, &list)
    guard code == 0 else { return (code, code == EAI_SYSTEM ? errno : 0) }
    defer { freeaddrinfo(list) }
    var next = list
    while let info = next?.pointee {
      if let address = info.ai_addr, let endpoint = Endpoint(address) {
        endpoints.append(endpoint.with(port: port))
      }
      next = info.ai_next
    }
    return (0, 0)
  }

  private static func error(_ code: CInt, _ operation: StaticString) -> SystemError {
    precondition(
      code != EBADF && code != EFAULT && code != ENOTSOCK,
      "\(operation) was called with a descriptor or an address that is not ours: \(code)"
    )
    return SystemError(code: code, operation: "\(operation)")
  }
}
