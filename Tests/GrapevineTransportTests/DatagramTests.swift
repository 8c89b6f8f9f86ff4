import TestSupport
import CGrapevineLinux
import Glibc
import GrapevineCore
import GrapevineTransport
import Testing

@Suite struct DatagramTests {
  /// Sends `payloads` and returns the counts of failed sends.
  private func send(
    _ payloads: [[UInt8]],
    from socket: DatagramSocket,
    to destination: Endpoint
  ) -> TransportMetrics {
    let outbox = DatagramOutbox()
    outbox.allowsTrains = true
    for payload in payloads {
      let hasAppended = outbox.append {
        $0 += payload
        return destination
      }
      #expect(hasAppended)
    }
    var metrics = TransportMetrics()
    outbox.send(through: socket, counting: &metrics)
    #expect(outbox.count == 0)
    return metrics
  }

  /// Receives all pending datagrams; on loopback, a datagram has arrived when the send returns.
  private func receiveAll(
    from socket: DatagramSocket
  ) throws -> [(bytes: [UInt8], source: Endpoint?)] {
    let inbox = DatagramInbox()
    var all: [(bytes: [UInt8], source: Endpoint?)] = []
    while true {
      try inbox.receive(from: socket)
      guard inbox.count > 0 else { return all }
      for index in 0..<inbox.count {
        #expect(!inbox.isTruncated(at: index))
        let bytes = inbox.withDatagram(at: index) { span in span.indices.map { span[$0] } }
        all.append((bytes, inbox.source(at: index)))
      }
    }
  }

  @Test(arguments: loopbacks)
  func `A batch too large for one system call arrives intact and in order`(_ address: Endpoint)
    throws
  {
    let sender = try DatagramSocket(bind: address)
    let receiver = try DatagramSocket(bind: address)
    let payloads = (0..<150).map { [UInt8](repeating: UInt8($0), count: $0) }
    let metrics = send(payloads, from: sender, to: receiver.boundEndpoint)
    #expect(metrics == TransportMetrics())
    let received = try receiveAll(from: receiver)
    #expect(received.map(\.bytes) == payloads)
    #expect(received.allSatisfy { $0.source == sender.boundEndpoint })
  }

  @Test(arguments: loopbacks)
  func `Large datagrams to several receivers arrive one by one, and in order`(_ address: Endpoint)
    throws
  {
    let sender = try DatagramSocket(bind: address)
    let receivers = try (0..<2).map { _ in try DatagramSocket(bind: address) }
    let sizes =
      [1_400, 1_400, 1_400, 0, 1_400, 700, 1_400, 1_401] + repeatElement(1_100, count: 30)
    let payloads = sizes.enumerated().map { [UInt8](repeating: UInt8($0), count: $1) }
    let outbox = DatagramOutbox()
    outbox.allowsTrains = true
    for payload in payloads {
      for receiver in receivers {
        _ = outbox.append {
          $0 += payload
          return receiver.boundEndpoint
        }
      }
    }
    var metrics = TransportMetrics()
    outbox.send(through: sender, counting: &metrics)
    #expect(metrics == TransportMetrics())
    for receiver in receivers { #expect(try receiveAll(from: receiver).map(\.bytes) == payloads) }
  }

  @Test func `Datagrams that the kernel refuses as a train are sent singly`() throws {
    let raw = socket(AF_INET, CInt(SOCK_DGRAM.rawValue), 0)
    var (address, isOn) = (sockaddr(), CInt(1))
    address.sa_family = sa_family_t(AF_INET)
    // The kernel segments nothing without checksums, as for a device that can't compute them.
    try #require(
      bind(raw, &address, 16) == 0 && setsockopt(raw, SOL_SOCKET, SO_NO_CHECK, &isOn, 4) == 0
    )
    let receiver = try DatagramSocket(bind: Endpoint(ipv4: 0x7F00_0001, port: 0))
    let payloads = (0..<5).map { [UInt8](repeating: $0, count: 1_400) }
    let metrics = send(
      payloads,
      from: try DatagramSocket(adopting: raw),
      to: receiver.boundEndpoint
    )
    #expect(metrics == TransportMetrics())
    #expect(try receiveAll(from: receiver).map(\.bytes) == payloads)
  }

  @Test(arguments: loopbacks)
  func `The largest datagram is delivered, and a larger one is counted as too large`(
    _ address: Endpoint
  ) throws {
    let sender = try DatagramSocket(bind: address)
    let receiver = try DatagramSocket(bind: address)
    let largest = (0..<65_507).map { UInt8(truncatingIfNeeded: $0 &* 31) }
    let tooLarge = [UInt8](repeating: 1, count: 65_536)
    let metrics = send([largest, tooLarge, [7]], from: sender, to: receiver.boundEndpoint)
    // The loopback MTU is 65,536 bytes; with IPv6's larger headers, the largest datagram is
    // fragmented.
    #expect(metrics.sendsTooLarge == (address.isIPv6 ? 2 : 1))
    #expect(try receiveAll(from: receiver).map(\.bytes) == [largest, [7]])
  }

  @Test func `A socket bound to all IPv6 addresses talks to IPv4 peers`() throws {
    let dual = try DatagramSocket(bind: Endpoint(ipv6: 0, 0, port: 0))
    let peer = try DatagramSocket(bind: loopback4)
    #expect(send([[1]], from: dual, to: peer.boundEndpoint) == TransportMetrics())
    let atPeer = try receiveAll(from: peer)
    #expect(atPeer.map(\.bytes) == [[1]])
    let dualPort = dual.boundEndpoint.port
    #expect(atPeer.first?.source == loopback4.with(port: dualPort))
    #expect(send([[2]], from: peer, to: loopback4.with(port: dualPort)) == TransportMetrics())
    let atDual = try receiveAll(from: dual)
    #expect(atDual.map(\.bytes) == [[2]])
    #expect(atDual.first?.source == peer.boundEndpoint)
  }

  /// The sizes of a socket's buffers.
  private func buffers(_ raw: CInt) -> [CInt] {
    [SO_RCVBUF, SO_SNDBUF].map { buffer in
      var (size, length): (CInt, _) = (0, socklen_t(MemoryLayout<CInt>.size))
      getsockopt(raw, SOL_SOCKET, buffer, &size, &length)
      return size
    }
  }

  @Test func `Adopting a socket never shrinks its buffers`() throws {
    let plain = socket(AF_INET, CInt(SOCK_DGRAM.rawValue), 0)
    defer { close(plain) }
    let raw = socket(AF_INET, CInt(SOCK_DGRAM.rawValue), 0)
    // SO_RCVBUFFORCE and SO_SNDBUFFORCE, like systemd's ReceiveBuffer=; they need privileges.
    for force: CInt in [33, 32] {
      var size: CInt = 16 << 20
      setsockopt(raw, SOL_SOCKET, force, &size, socklen_t(MemoryLayout<CInt>.size))
    }
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    withUnsafePointer(to: &address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        _ = bind(raw, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
      }
    }
    let before = buffers(raw)
    let adopted = try DatagramSocket(adopting: raw)
    for (now, before) in zip(buffers(raw), before) { #expect(now >= before) }
    for (now, usual) in zip(buffers(raw), buffers(plain)) { #expect(now >= usual) }
    withExtendedLifetime(adopted) {}
  }

  @Test func `A socket that was shut down for sending is marked unusable after a failed send`()
    throws
  {
    let raw = socket(AF_INET, CInt(SOCK_DGRAM.rawValue), 0)
    let result = SocketAddress(loopback4, isIPv6: false).withPointer { bind(raw, $0, $1) }
    try #require(result == 0)
    let duplicate = dup(raw)
    defer { close(duplicate) }
    let old = try DatagramSocket(adopting: raw)
    shutdown(duplicate, CInt(SHUT_WR))
    #expect(old.isUsable)
    #expect(send([[1]], from: old, to: old.boundEndpoint).sendsAfterShutdown == 1)
    #expect(!old.isUsable)
    // Failed sends on the old socket don't affect its replacement.
    let new = try DatagramSocket(bind: old.boundEndpoint, replacing: old)
    #expect(send([[2]], from: old, to: old.boundEndpoint).sendsAfterShutdown == 1)
    #expect(new.isUsable)
  }

  @Test func `Datagrams to a closed port leave the sending socket usable`() throws {
    let sender = try DatagramSocket(bind: loopback4)
    let closed = try DatagramSocket(bind: loopback4).boundEndpoint
    let receiver = try DatagramSocket(bind: loopback4)
    for _ in 0..<10 { _ = send([[1], [2]], from: sender, to: closed) }
    #expect(try receiveAll(from: sender).isEmpty)
    _ = send([[3]], from: sender, to: receiver.boundEndpoint)
    #expect(try receiveAll(from: receiver).map(\.bytes) == [[3]])
  }

  @Test func `A failed datagram doesn't prevent the rest of its batch from being sent`() throws {
    let sender = try DatagramSocket(bind: loopback4)
    let receiver = try DatagramSocket(bind: loopback4)
    let outbox = DatagramOutbox()
    let destinations = [loopback6.with(port: 9), receiver.boundEndpoint, loopback6.with(port: 9)]
    for (index, destination) in destinations.enumerated() {
      _ = outbox.append {
        $0.append(UInt8(index))
        return destination
      }
    }
    var metrics = TransportMetrics()
    outbox.send(through: sender, counting: &metrics)
    #expect(metrics.sendsUnreachable == 2)
    #expect(try receiveAll(from: receiver).map(\.bytes) == [[1]])
  }

  @Test func `A port in use is an error that names the address`() throws {
    let first = try PortPair(bind: loopback4)
    let error = #expect(throws: SystemError.self) { try PortPair(bind: first.endpoint) }
    #expect(error?.code == EADDRINUSE)
    #expect(error?.description.contains("\(first.endpoint)") == true)
  }

  @Test(arguments: loopbacks + (testsIPv6 ? [Endpoint(ipv6: 0, 0, port: 0)] : []))
  func `UDP and TCP share the port that the system chose`(_ address: Endpoint) throws {
    let pairs = try (0..<32).map { _ in try PortPair(bind: address) }
    for pair in pairs {
      #expect(pair.datagrams?.boundEndpoint == pair.listener.boundEndpoint)
      #expect(pair.endpoint.port != 0)
    }
    #expect(Set(pairs.map(\.endpoint.port)).count == pairs.count)
  }

  @Test func `Binding a port pair fails if only the TCP port is in use`() throws {
    let listener = try StreamListener(bind: loopback4)
    let error = #expect(throws: SystemError.self) { try PortPair(bind: listener.boundEndpoint) }
    #expect(error?.code == EADDRINUSE)
    // The UDP port has been released again.
    #expect(throws: Never.self) { try DatagramSocket(bind: listener.boundEndpoint) }
  }

  @Test func `Binding to an address that no interface has fails`() throws {
    let error = #expect(throws: SystemError.self) {
      try DatagramSocket(bind: Endpoint(ipv4: 0xC000_0201, port: 0))
    }
    #expect(error?.code == EADDRNOTAVAIL)
  }
}
