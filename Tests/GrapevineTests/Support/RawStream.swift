import Glibc
import GrapevineCore
import GrapevineTransport

/// A non-blocking loopback TCP connection that sends arbitrary bytes.
final class RawStream: Sendable {
  let descriptor: CInt

  /// Starts connecting without waiting; `buffer` limits the receive buffer, in bytes.
  init(to target: Endpoint, receiving buffer: CInt? = nil) {
    let type = SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
    let descriptor = socket(AF_INET, CInt(type), 0)
    precondition(descriptor >= 0, "no socket for a stream: errno \(errno)")
    if var buffer { setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &buffer, 4) }
    RawAddress.with(target) { address, size in
      let code = connect(descriptor, address, size)
      precondition(code == 0 || errno == EINPROGRESS, "connect: errno \(errno)")
    }
    self.descriptor = descriptor
  }

  /// Takes over a connection that a test accepted.
  init(connected descriptor: CInt) {
    precondition(descriptor >= 0, "no connection was accepted: errno \(errno)")
    self.descriptor = descriptor
  }

  deinit {
    close(descriptor)
  }

  /// Makes closing send a reset instead of shutting down gracefully.
  func resetOnClose() {
    var option = linger(l_onoff: 1, l_linger: 0)
    setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &option, socklen_t(MemoryLayout<linger>.size))
  }

  /// Sends as many bytes as the socket accepts and returns the count, or nil if the connection
  /// broke.
  @discardableResult
  func send(_ bytes: some Collection<UInt8>) -> Int? {
    var wanted = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
    poll(&wanted, 1, 1_000)
    let count = Array(bytes).withUnsafeBytes {
      Glibc.send(descriptor, $0.baseAddress, $0.count, CInt(MSG_NOSIGNAL))
    }
    if count < 0 { return errno == EAGAIN ? 0 : nil }
    return count
  }

  /// Sends all bytes, and returns false if the connection breaks or stalls for two seconds.
  @discardableResult
  func sendAll(_ bytes: [UInt8]) -> Bool {
    var rest = bytes[...]
    var patience = 2
    while !rest.isEmpty, patience > 0 {
      guard let count = send(rest) else { return false }
      rest = rest.dropFirst(count)
      if count == 0 { patience -= 1 }
    }
    return rest.isEmpty
  }

  /// Whether the node has closed the connection; reads and discards any pending data.
  var isClosed: Bool {
    var buffer = [UInt8](repeating: 0, count: 4_096)
    while true {
      let count = recv(descriptor, &buffer, buffer.count, 0)
      if count == 0 { return true }
      if count < 0 { return errno != EAGAIN }
    }
  }

  /// Reads to the end of the connection; returns nil if it does not end within `limit`.
  func readToEnd(within limit: Duration = .seconds(10)) -> [UInt8]? {
    let end = MonotonicClock.now() + limit
    var found: [UInt8] = []
    var buffer = [UInt8](repeating: 0, count: 65_536)
    while MonotonicClock.now() < end {
      var wanted = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
      guard poll(&wanted, 1, 100) == 1 else { continue }
      let count = recv(descriptor, &buffer, buffer.count, 0)
      guard count > 0 else { return found }
      found += buffer[..<count]
    }
    return nil
  }
}

extension RawStream {
  /// Whether the node has written to the connection, or closed it.
  var isReadable: Bool {
    var state = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
    return poll(&state, 1, 0) == 1
  }

  /// Whether the node has closed or reset the connection; doesn't read any data.
  var isEnded: Bool {
    // POLLRDHUP, which the Glibc module lacks.
    let ended: Int16 = 0x2000
    var state = pollfd(fd: descriptor, events: ended, revents: 0)
    let signs = Int16(POLLERR | POLLHUP) | ended
    return poll(&state, 1, 0) == 1 && state.revents & signs != 0
  }
}
