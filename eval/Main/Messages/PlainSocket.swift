internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineTransport

/// A blocking loopback TCP socket that sends length-prefixed messages, each acknowledged by one
/// byte.
final class PlainSocket: Sendable {
  private let descriptor: CInt
  private let buffer: Locked<[UInt8]> = Locked([])

  /// The receive timeout, laid out as a `timeval`.
  ///
  /// An optimized build may attribute that struct to a private module, which hides its members.
  private static let timeout = (seconds: 30, microseconds: 0)

  private init(_ descriptor: CInt) throws {
    self.descriptor = try Self.check(descriptor)
    var (on, timeout) = (CInt(1), Self.timeout)
    setsockopt(descriptor, CInt(IPPROTO_TCP), TCP_NODELAY, &on, socklen_t(MemoryLayout<CInt>.size))
    setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
  }

  deinit { close(descriptor) }

  static func listen() throws -> PlainSocket {
    let socket = try open()
    try withAddress(port: 0) { bind(socket.descriptor, $0, $1) }
    try check(Glibc.listen(socket.descriptor, 1))
    return socket
  }

  static func connect(port: UInt16) throws -> PlainSocket {
    let socket = try open()
    try withAddress(port: port) { Glibc.connect(socket.descriptor, $0, $1) }
    return socket
  }

  func accept() throws -> PlainSocket { try PlainSocket(Glibc.accept(descriptor, nil, nil)) }

  var port: UInt16 {
    get throws { try Self.withAddress(port: 0) { getsockname(descriptor, $0, &$1) } }
  }

  /// Sends a message, and waits for its acknowledgment.
  func send(_ payload: [UInt8]) throws {
    try post(payload)
    guard try read(1) else { throw CommandError("the plain socket was closed") }
  }

  /// Reads and acknowledges a message, or returns false at the end of the stream.
  func receive() throws -> Bool {
    guard let size = try readSize(), try read(size) else { return false }
    try write([1])
    return true
  }

  /// Sends a message without waiting.
  func post(_ payload: [UInt8]) throws {
    try write((0..<4).map { UInt8(truncatingIfNeeded: payload.count >> (8 * $0)) }, flags: MSG_MORE)
    try write(payload)
  }

  /// Returns the next message in a new array, or nil at the end of the stream.
  func next() throws -> [UInt8]? {
    guard let size = try readSize() else { return nil }
    return [UInt8](unsafeUninitializedCapacity: size) {
      $1 = max(0, recv(descriptor, $0.baseAddress, size, CInt(MSG_WAITALL)))
    }
  }

  /// Has reads wait without a limit.
  func removeTimeout() {
    var timeout = (seconds: 0, microseconds: 0)
    setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
  }

  private func write(_ bytes: [UInt8], flags: Int = 0) throws {
    try Self.check(Glibc.send(descriptor, bytes, bytes.count, CInt(flags | MSG_NOSIGNAL)))
  }

  private func readSize() throws -> Int? {
    try read(4) ? buffer.withLock { $0[..<4].reversed().reduce(0) { $0 << 8 | Int($1) } } : nil
  }

  private func read(_ count: Int) throws -> Bool {
    try buffer.withLock { buffer in
      if buffer.count < count { buffer = Array(repeating: 0, count: count) }
      return try Self.check(recv(descriptor, &buffer, count, CInt(MSG_WAITALL))) == count
    }
  }

  private static func open() throws -> PlainSocket {
    try PlainSocket(socket(AF_INET, CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0))
  }

  /// Calls `call` with a loopback address, and returns the port that the address contains
  /// afterward.
  @discardableResult
  private static func withAddress(
    port: UInt16,
    _ call: (UnsafeMutablePointer<sockaddr>, inout socklen_t) -> CInt
  ) throws -> UInt16 {
    var address = sockaddr_in()
    (address.sin_family, address.sin_port) = (sa_family_t(AF_INET), port.bigEndian)
    address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
    var size = socklen_t(MemoryLayout<sockaddr_in>.size)
    try check(
      withUnsafeMutablePointer(to: &address) {
        $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { call($0, &size) }
      }
    )
    return UInt16(bigEndian: address.sin_port)
  }

  @discardableResult
  private static func check<Value: SignedInteger>(_ result: Value) throws -> Value {
    guard result < 0 else { return result }
    throw CommandError("the plain socket failed: \(String(cString: strerror(errno)))")
  }
}
