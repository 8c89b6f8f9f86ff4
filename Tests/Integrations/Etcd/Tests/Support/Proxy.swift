import Foundation
import Synchronization

/// A TCP proxy in front of an etcd member that drops or delays traffic on demand.
final class Proxy: Sendable {
  enum Fault: Equatable {
    /// Accepts connections and forwards nothing.
    case hang
    /// Closes each connection that sends anything.
    case reset
    /// Forwards requests, and no responses.
    case loseResponses
    /// Forwards each response a quarter of a second late.
    case slowResponses
    /// Delays the first request that contains this text until the fault ends, and drops the rest of
    /// that connection's requests.
    case delay(String)
  }

  private final class Shared: Sendable {
    let state = Mutex((fault: Fault?.none, hasDelayed: false, connectionCount: 0, sentSize: 0))
    var fault: Fault? { state.withLock { $0.fault } }
  }

  let port: UInt16
  private let listener = Socket()
  private let shared = Shared()

  init(to etcd: Etcd) throws {
    port = try listener.listen()
    Thread.detachNewThread { [listener, shared, host = etcd.host, port = etcd.port] in
      while let client = listener.accept() {
        let server = Socket()
        guard server.connect(to: host, port) else { continue }
        Thread.detachNewThread { Self.forwardRequests(from: client, to: server, shared) }
        Thread.detachNewThread { Self.forwardResponses(from: server, to: client, shared) }
      }
    }
  }

  deinit {
    fault = nil
    listener.shutDown()
  }

  var url: String { "http://127.0.0.1:\(port)" }
  var hasDelayed: Bool { shared.state.withLock { $0.hasDelayed } }
  /// The connections that clients haven't closed.
  var connectionCount: Int { shared.state.withLock { $0.connectionCount } }
  /// The bytes that clients have sent.
  var sentSize: Int { shared.state.withLock { $0.sentSize } }
  var fault: Fault? {
    get { shared.fault }
    set { shared.state.withLock { $0.fault = newValue } }
  }

  private static func forwardRequests(from client: Socket, to server: Socket, _ shared: Shared) {
    shared.state.withLock { $0.connectionCount += 1 }
    defer { shared.state.withLock { $0.connectionCount -= 1 } }
    var isBroken = false
    while let bytes = client.read(), shared.fault != .reset {
      shared.state.withLock { $0.sentSize += bytes.count }
      if case .delay(let text) = shared.fault, bytes.contains(Array(text.utf8)),
        !shared.state.withLock({ exchange(&$0.hasDelayed, with: true) })
      {
        while shared.fault != nil { usleep(10_000) }
        return server.write(bytes)
      }
      isBroken = isBroken || shared.fault == .hang
      if !isBroken { server.write(bytes) }
    }
    server.shutDown()
  }

  private static func forwardResponses(from server: Socket, to client: Socket, _ shared: Shared) {
    var isBroken = false
    while let bytes = server.read(), shared.fault != .reset {
      isBroken = isBroken || [.hang, .loseResponses].contains(shared.fault)
      if shared.fault == .slowResponses { Thread.sleep(forTimeInterval: 0.25) }
      if !isBroken { client.write(bytes) }
    }
    client.shutDown()
  }
}

/// A blocking TCP socket.
private final class Socket: Sendable {
  private let descriptor: Int32
  private static let addressSize = socklen_t(MemoryLayout<sockaddr>.size)

  init(_ descriptor: Int32 = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)) {
    self.descriptor = descriptor
  }

  deinit { close(descriptor) }

  /// Listens on a free loopback port, and returns it.
  func listen() throws -> UInt16 {
    var (address, size) = (Self.address("127.0.0.1", 0), Self.addressSize)
    guard bind(descriptor, &address, size) == 0, Glibc.listen(descriptor, 64) == 0,
      getsockname(descriptor, &address, &size) == 0
    else { throw Failure("can't listen: errno \(errno)") }
    return UInt16(bigEndian: unsafeBitCast(address, to: sockaddr_in.self).sin_port)
  }

  func accept() -> Socket? {
    let accepted = Glibc.accept(descriptor, nil, nil)
    return accepted < 0 ? nil : Socket(accepted)
  }

  func connect(to host: String, _ port: UInt16) -> Bool {
    var address = Self.address(host, port)
    return Glibc.connect(descriptor, &address, Self.addressSize) == 0
  }

  func read() -> [UInt8]? {
    var buffer = [UInt8](repeating: 0, count: 16_384)
    let count = recv(descriptor, &buffer, buffer.count, 0)
    return count > 0 ? Array(buffer[..<count]) : nil
  }

  func write(_ bytes: [UInt8]) { send(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL)) }

  func shutDown() { shutdown(descriptor, Int32(SHUT_RDWR)) }

  private static func address(_ host: String, _ port: UInt16) -> sockaddr {
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = port.bigEndian
    address.sin_addr.s_addr = inet_addr(host)
    return unsafeBitCast(address, to: sockaddr.self)
  }
}
