internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Benchmarks UDP sockets by bouncing a batch of packets between two sockets on one event loop.
final class SocketPingPong {
  private let loop: EventLoop
  private let client: Client
  private let id: ClientID

  init(packetSize: Int) throws {
    loop = try EventLoop()
    client = try Client(packetSize: packetSize)
    id = try loop.add(client)
  }

  deinit {
    // Remove the client explicitly, because the loop retains it.
    loop.remove(id)
  }

  /// Bounces packets until `packetCount` have been received.
  func run(packetCount: Int) throws {
    client.remaining.withLock { $0 = packetCount }
    loop.poke(id)
    let isDone = client.remaining.wait(atMost: .seconds(10)) { $0 <= 0 ? true : nil }
    guard isDone == true else { throw CommandError("packets on the loopback got lost") }
  }

  /// The event loop client that owns both sockets.
  private final class Client: EventLoopClient {
    /// The number of packets still to be received.
    let remaining = Locked(0)
    private let sockets: [DatagramSocket]
    private let registrations = Locked<[RegistrationID]>([])
    private let packet: [UInt8]

    init(packetSize: Int) throws {
      let endpoint = Endpoint(ipv4: 0x7F00_0001, port: 0)
      sockets = try (0..<2).map { _ in try DatagramSocket(bind: endpoint) }
      packet = [UInt8](repeating: 7, count: packetSize)
    }

    func attach(to context: EventLoop.Context, as id: ClientID) throws(SystemError) {
      for (number, socket) in sockets.enumerated() {
        let registration = try context.register(socket, .readable, as: UInt64(number), for: id)
        registrations.withLock { $0.append(registration) }
      }
    }

    func poked(in context: EventLoop.Context) {
      let count = remaining.withLock { min($0, DatagramOutbox.batchSize) }
      AllocationCount.credit { send(count, from: 0, context) }
    }

    func ready(_ source: UInt64, _ readiness: Readiness, in context: EventLoop.Context) {
      AllocationCount.credit {
        let socket = sockets[Int(source)]
        try? context.inbox.receive(from: socket)
        let count = context.inbox.count
        let isDone = remaining.withLockNotifying {
          $0 -= count
          return $0 <= 0
        }
        if !isDone, count > 0 { send(count, from: Int(source), context) }
      }
    }

    private func send(_ count: Int, from index: Int, _ context: EventLoop.Context) {
      let (socket, target) = (sockets[index], sockets[1 - index].boundEndpoint)
      for _ in 0..<count {
        _ = context.outbox.append { bytes in
          bytes.append(contentsOf: packet)
          return target
        }
      }
      var failures = TransportMetrics()
      context.outbox.send(through: socket, counting: &failures)
    }

    func deadlineReached(in context: EventLoop.Context) {}

    func detach(from context: EventLoop.Context) {
      let registrations = registrations.withLock { $0 }
      for (socket, registration) in zip(sockets, registrations) {
        context.deregister(socket, registration)
      }
    }
  }
}
