import TestSupport
import Glibc
import Grapevine
import GrapevineCore
import GrapevineTransport
import Testing

/// Tests streams that the engine has finished but whose remaining bytes the peer never reads.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct FinishingTests {
  /// The driver's limit.
  private static let limit = 64

  @Test func `The number of finished streams that stay open with unread data is limited`()
    async throws
  {
    let node = try makeNode("node") { $0.gossip.streamTimeout = .seconds(600) }
    // The value fits in a stream's queue, but not in the kernel's buffer.
    try node.set("filling", [UInt8](repeating: 1, count: 240_000))
    let listener = DeafListener()
    let answer =
      Forger("deaf").hello() + Forger.frame(.digest, Forger.entries()) + Forger.frame(.done)
    var streams: [RawStream] = []
    for _ in 0..<Self.limit + 32 {
      _ = node.runtime.withEngine { engine, now in engine.join(listener.endpoint, now: now) }
      let stream = listener.accept()
      // A buffer that grows takes more bytes later, so streams would stall in another order.
      try stream.fixSendBufferOfOtherEnd(at: 32_768)
      #expect(stream.sendAll(answer))
      streams.append(stream)
      try await eventually("the engine has finished it") { node.holdings.streams == 0 }
    }
    try await eventually("the others are broken off") {
      streams.count { !$0.isEnded } <= Self.limit
    }
    #expect(streams.count { !$0.isEnded } == Self.limit)
    // The stream that has been stalled longest is closed first.
    #expect(streams.suffix(Self.limit / 2).allSatisfy { !$0.isEnded })
  }
}

extension RawStream {
  /// Sets the size of the send buffer at the other end, which must belong to this process.
  fileprivate func fixSendBufferOfOtherEnd(at size: CInt) throws {
    func ends(of descriptor: CInt) -> [Endpoint?] {
      var local = SocketAddress(Endpoint(ipv4: 0, port: 0), isIPv6: false)
      var remote = local
      _ = local.withMutablePointer { getsockname(descriptor, $0, $1) }
      _ = remote.withMutablePointer { getpeername(descriptor, $0, $1) }
      return [local.endpoint, remote.endpoint]
    }
    let wanted = Array(ends(of: descriptor).reversed())
    let other = try #require((0..<getdtablesize()).first { ends(of: $0) == wanted })
    var size = size
    try #require(setsockopt(other, SOL_SOCKET, SO_SNDBUF, &size, 4) == 0)
  }
}

/// A listener whose connections have small receive buffers and are never read.
private final class DeafListener: Sendable {
  let endpoint: Endpoint
  private let descriptor: CInt

  init() {
    descriptor = socket(AF_INET, CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    precondition(descriptor >= 0, "no socket to listen: errno \(errno)")
    var buffer: CInt = 4_096
    setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &buffer, 4)
    endpoint = RawAddress.bind(descriptor, to: Endpoint(ipv4: 0x7F00_0001, port: 0))
    precondition(listen(descriptor, 16) == 0)
  }

  deinit {
    close(descriptor)
  }

  /// Waits for the next connection.
  func accept() -> RawStream {
    var wanted = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
    precondition(poll(&wanted, 1, 120_000) == 1, "nobody connects")
    let connection = Glibc.accept(descriptor, nil, nil)
    _ = fcntl(connection, F_SETFL, O_NONBLOCK)
    return RawStream(connected: connection)
  }
}
