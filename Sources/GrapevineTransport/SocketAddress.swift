package import CGrapevineLinux
internal import Glibc
package import GrapevineCore

/// Storage for an IPv4 or IPv6 `sockaddr` and its length, as system calls expect them.
///
/// The storage is a `sockaddr_in6`, whose size and alignment also suit a `sockaddr_in`.
package struct SocketAddress {
  private var storage = sockaddr_in6()
  private var length = socklen_t(MemoryLayout<sockaddr_in6>.size)

  /// Creates empty storage for a system call to fill in.
  package init() {}

  /// Creates the address of `endpoint` for a socket of the given family.
  package init(_ endpoint: Endpoint, isIPv6: Bool) {
    length = withUnsafeMutablePointer(to: &storage) { endpoint.write(to: $0, isIPv6: isIPv6) }
  }

  /// The stored endpoint; nil if it is neither IPv4 nor IPv6.
  package var endpoint: Endpoint? {
    withPointer { pointer, _ in length == 0 ? nil : Endpoint(pointer) }
  }

  /// Calls `body` with a pointer and length for a system call that reads the address.
  package func withPointer<Result>(
    _ body: (UnsafePointer<sockaddr>, socklen_t) -> Result
  ) -> Result {
    withUnsafeBytes(of: storage) { bytes in
      // A value always has memory, so the base address is never nil.
      body(bytes.baseAddress.unsafelyUnwrapped.assumingMemoryBound(to: sockaddr.self), length)
    }
  }

  /// Calls `body` with pointers for a system call that writes the address.
  package mutating func withMutablePointer<Result>(
    _ body: (UnsafeMutablePointer<sockaddr>, UnsafeMutablePointer<socklen_t>) -> Result
  ) -> Result {
    length = socklen_t(MemoryLayout<sockaddr_in6>.size)
    return withUnsafeMutableBytes(of: &storage) { bytes in
      body(bytes.baseAddress.unsafelyUnwrapped.assumingMemoryBound(to: sockaddr.self), &length)
    }
  }
}

extension Endpoint {
  /// Converts a `sockaddr`; returns nil if it is neither IPv4 nor IPv6.
  init?(_ address: UnsafePointer<sockaddr>) {
    let raw = UnsafeRawPointer(address)
    switch CInt(address.pointee.sa_family) {
    case AF_INET:
      let ipv4 = raw.loadUnaligned(as: sockaddr_in.self)
      self.init(
        ipv4: UInt32(bigEndian: ipv4.sin_addr.s_addr),
        port: UInt16(bigEndian: ipv4.sin_port)
      )
    case AF_INET6:
      let ipv6 = raw.loadUnaligned(as: sockaddr_in6.self)
      let (high, low) = withUnsafeBytes(of: ipv6.sin6_addr) { bytes in
        (
          UInt64(bigEndian: bytes.loadUnaligned(as: UInt64.self)),
          UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: 8, as: UInt64.self))
        )
      }
      self.init(
        ipv6: high,
        low,
        scope: ipv6.sin6_scope_id,
        port: UInt16(bigEndian: ipv6.sin6_port)
      )
    default:
      return nil
    }
  }

  /// Writes the endpoint as a `sockaddr` for a socket of the given family, and returns its size.
  ///
  /// For an IPv6 socket, an IPv4 address is mapped (`::ffff:a.b.c.d`). For an IPv4 socket, an IPv6
  /// address is written unchanged, and the kernel rejects it.
  func write(to storage: UnsafeMutablePointer<sockaddr_in6>, isIPv6 isIPv6Socket: Bool) -> socklen_t
  {
    guard isIPv6 || isIPv6Socket else {
      var address = sockaddr_in()
      address.sin_family = sa_family_t(AF_INET)
      address.sin_port = port.bigEndian
      address.sin_addr.s_addr = UInt32(truncatingIfNeeded: low).bigEndian
      UnsafeMutableRawPointer(storage).storeBytes(of: address, as: sockaddr_in.self)
      return socklen_t(MemoryLayout<sockaddr_in>.size)
    }
    var address = sockaddr_in6()
    address.sin6_family = sa_family_t(AF_INET6)
    address.sin6_port = port.bigEndian
    address.sin6_scope_id = scope
    withUnsafeMutableBytes(of: &address.sin6_addr) { bytes in
      bytes.storeBytes(of: high.bigEndian, as: UInt64.self)
      let lower = isIPv6 ? low : 0xFFFF_0000_0000 | low
      bytes.storeBytes(of: lower.bigEndian, toByteOffset: 8, as: UInt64.self)
    }
    storage.pointee = address
    return socklen_t(MemoryLayout<sockaddr_in6>.size)
  }
}
