internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Forwards one packet along a tree of raw sockets on one event loop.
///
/// The time that this takes is a lower bound for the latency of a push.
final class PacketTree {
  private let loop: EventLoop
  private let sockets: Sockets
  private let id: ClientID
  private let outbox = DatagramOutbox()

  init(socketCount: Int) throws {
    loop = try EventLoop()
    sockets = try Sockets(count: socketCount)
    id = try loop.add(sockets)
  }

  deinit {
    loop.remove(id)
  }

  /// Returns the time until all sockets have received a packet, or nil if a packet was lost.
  ///
  /// The calling thread sends the first packets, as it does for a real update.
  func measure() -> Duration? {
    sockets.progress.withLock { $0 = (sockets.all.count - 1, nil) }
    let begin = MachineClock.now
    sockets.forward(from: 0, through: outbox)
    return sockets.progress.wait(atMost: .seconds(5)) { $0.doneAt }?.duration(since: begin)
  }

  private final class Sockets: EventLoopClient {
    let all: [DatagramSocket]
    let progress = Locked<(rest: Int, doneAt: Instant?)>((0, nil))
    private let registrations = Locked<[RegistrationID]>([])
    private let fanout = GossipConfiguration().pushFanout
    /// A payload about the size of a push with a short value.
    private let packet = [UInt8](repeating: 7, count: 80)

    init(count: Int) throws {
      let endpoint = Endpoint(ipv4: 0x7F00_0001, port: 0)
      all = try (0..<count).map { _ in try DatagramSocket(bind: endpoint) }
    }

    func forward(from index: Int, through outbox: DatagramOutbox) {
      let children = all.dropFirst(index * fanout + 1).prefix(fanout)
      guard !children.isEmpty else { return }
      for child in children {
        _ = outbox.append { bytes in
          bytes.append(contentsOf: packet)
          return child.boundEndpoint
        }
      }
      var failures = TransportMetrics()
      outbox.send(through: all[index], counting: &failures)
    }

    func attach(to context: EventLoop.Context, as id: ClientID) throws(SystemError) {
      for (number, socket) in all.enumerated() {
        let registration = try context.register(socket, .readable, as: UInt64(number), for: id)
        registrations.withLock { $0.append(registration) }
      }
    }

    func ready(_ source: UInt64, _ readiness: Readiness, in context: EventLoop.Context) {
      try? context.inbox.receive(from: all[Int(source)])
      guard context.inbox.count > 0 else { return }
      forward(from: Int(source), through: context.outbox)
      let isLast = progress.withLock {
        $0.rest -= 1
        return $0.rest == 0
      }
      if isLast { progress.withLockNotifying { $0.doneAt = MachineClock.now } }
    }

    func poked(in context: EventLoop.Context) {}

    func deadlineReached(in context: EventLoop.Context) {}

    func detach(from context: EventLoop.Context) {
      for (socket, registration) in zip(all, registrations.withLock { $0 }) {
        context.deregister(socket, registration)
      }
    }
  }
}
