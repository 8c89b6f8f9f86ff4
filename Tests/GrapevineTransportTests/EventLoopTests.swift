import Glibc
import GrapevineCore
import GrapevineTransport
import Testing

@Suite struct EventLoopTests {
  /// The callbacks that a client has received.
  struct Calls {
    var id: ClientID?
    var deadlines: [Instant] = []
    var pokeCount = 0
    var isDetached = false
    var callsAfterDetach = 0
    var sawLoopThread = true
  }

  @Test func `A poke from another thread wakes a sleeping loop`() throws {
    let loop = try EventLoop()
    let client = TestClient(Calls(), onPoke: { calls, _ in calls.pokeCount += 1 })
    let id = try loop.add(client)
    for expected in 1...100 {
      loop.poke(id)
      try client.state.waitForChange { $0.pokeCount == expected ? () : nil }
    }
    loop.remove(id)
  }

  @Test func `Concurrent pokes from many threads all arrive`() throws {
    let loop = try EventLoop()
    let client = TestClient(Calls(), onPoke: { calls, _ in calls.pokeCount += 1 })
    let id = try loop.add(client)
    for _ in 0..<4 {
      try NativeThread.start(name: "poke") {
        for _ in 0..<500 { loop.poke(id) }
      }
    }
    try client.state.waitForChange { $0.pokeCount == 2_000 ? () : nil }
    loop.remove(id)
  }

  @Test func `Clients are called on the loop's thread`() throws {
    let loop = try EventLoop()
    #expect(!loop.isCurrent)
    let isOnLoop = Locked<Bool?>(nil)
    let client = TestClient(
      Calls(),
      onPoke: { [weak loop] _, _ in isOnLoop.withLockNotifying { $0 = loop?.isCurrent } }
    )
    let id = try loop.add(client)
    loop.poke(id)
    #expect(try isOnLoop.waitForChange { $0 })
    loop.remove(id)
  }

  @Test func `Deadlines fire in order, never early, and with sub-millisecond precision`() throws {
    struct State {
      var id = ClientID(rawValue: 0)
      var due = Instant.never
      var lateness: [TimeAmount] = []
    }
    let loop = try EventLoop()
    let client = TestClient(
      State(),
      onAttach: { state, context, id in
        state.id = id
        state.due = MonotonicClock.now() + .microseconds(300)
        context.setDeadline(state.due, for: id)
      },
      onDeadline: { state, context in
        let now = MonotonicClock.now()
        #expect(now >= state.due)
        state.lateness.append(now.since(state.due))
        state.due = now + .microseconds(300)
        context.setDeadline(state.due, for: state.id)
      }
    )
    let id = try loop.add(client)
    defer { loop.remove(id) }
    // A millisecond timer would always be 0.7 ms late. A busy machine delays only some samples.
    try client.state.waitForChange {
      $0.lateness.count >= 40 && $0.lateness.contains { $0 < .microseconds(400) } ? () : nil
    }
  }

  @Test func `A deadline can be rescheduled, and the replaced deadline does not fire`() throws {
    let loop = try EventLoop()
    let client = TestClient(
      Calls(),
      onAttach: { calls, context, id in
        calls.id = id
        context.setDeadline(.zero, for: id)
        context.setDeadline(MonotonicClock.now() + .seconds(1_000), for: id)
      },
      onDeadline: { calls, _ in calls.deadlines.append(MonotonicClock.now()) },
      onPoke: { calls, context in
        calls.pokeCount += 1
        if let id = calls.id { context.setDeadline(MonotonicClock.now(), for: id) }
      }
    )
    let id = try loop.add(client)
    loop.poke(id)
    let count = try client.state.waitForChange { $0.deadlines.isEmpty ? nil : $0.deadlines.count }
    #expect(count == 1)
    loop.remove(id)
  }

  @Test func `A client whose deadline is always overdue does not starve other clients`() throws {
    let loop = try EventLoop()
    let greedy = TestClient(
      Calls(),
      onAttach: { calls, context, id in
        calls.id = id
        context.setDeadline(.zero, for: id)
      },
      onDeadline: { calls, context in
        if let id = calls.id { context.setDeadline(.zero, for: id) }
      }
    )
    let greedyID = try loop.add(greedy)
    let other = TestClient(Calls(), onPoke: { calls, _ in calls.pokeCount += 1 })
    let otherID = try loop.add(other)
    loop.poke(otherID)
    try other.state.waitForChange { $0.pokeCount == 1 ? () : nil }
    loop.remove(greedyID)
    loop.remove(otherID)
  }

  @Test func `A client that was removed is never called again`() throws {
    let loop = try EventLoop()
    for _ in 0..<50 {
      let client = TestClient(
        Calls(),
        onAttach: { calls, context, id in
          calls.id = id
          context.setDeadline(.zero, for: id)
        },
        onDeadline: { calls, context in
          if calls.isDetached { calls.callsAfterDetach += 1 }
          if let id = calls.id { context.setDeadline(.zero, for: id) }
        },
        onPoke: { calls, _ in
          if calls.isDetached { calls.callsAfterDetach += 1 }
        },
        onDetach: { calls, _ in calls.isDetached = true }
      )
      let id = try loop.add(client)
      loop.poke(id)
      loop.remove(id)
      #expect(client.state.withLock { $0.isDetached })
      loop.poke(id)
      loop.remove(id)
      #expect(client.state.withLock { $0.callsAfterDetach } == 0)
    }
  }

  @Test func `A client can remove itself from within a callback`() throws {
    let loop = try EventLoop()
    let client = TestClient(
      Calls(),
      onAttach: { calls, _, id in calls.id = id },
      onPoke: { [weak loop] calls, _ in
        if let id = calls.id { loop?.remove(id) }
      },
      onDetach: { calls, _ in calls.isDetached = true }
    )
    let id = try loop.add(client)
    loop.poke(id)
    try client.state.waitForChange { $0.isDetached ? () : nil }
  }

  @Test func `A client that fails to attach is not added to the loop`() throws {
    let loop = try EventLoop()
    let client = TestClient(
      Calls(),
      onAttach: { _, _, _ throws(SystemError) in
        throw SystemError(code: ENOMEM, operation: "attach")
      },
      onDetach: { calls, _ in calls.isDetached = true }
    )
    let error = #expect(throws: SystemError.self) { try loop.add(client) }
    #expect(error?.code == ENOMEM)
    #expect(!client.state.withLock { $0.isDetached })
  }

  /// Creates a client that echoes each datagram to its sender.
  private func makeEcho(_ socket: DatagramSocket) -> TestClient<(RegistrationID?, Int)> {
    TestClient(
      (nil, 0),
      onAttach: { state, context, id throws(SystemError) in
        state.0 = try context.register(socket, .readable, as: 5, for: id)
      },
      onReady: { state, source, _, context in
        #expect(source == 5)
        #expect(throws: Never.self) { try context.inbox.receive(from: socket) }
        for index in 0..<context.inbox.count {
          guard let source = context.inbox.source(at: index) else { continue }
          _ = context.outbox.append { arena in
            context.inbox.withDatagram(at: index) { span in
              for position in span.indices { arena.append(span[position]) }
            }
            return source
          }
          state.1 += 1
        }
        var metrics = TransportMetrics()
        context.outbox.send(through: socket, counting: &metrics)
      },
      onDetach: { state, context in
        if let registration = state.0 { context.deregister(socket, registration) }
      }
    )
  }

  @Test func `Many clients share one loop and its buffers`() throws {
    let loop = try EventLoop()
    let clients = try (0..<64).map { _ in
      let socket = try DatagramSocket(bind: loopback4)
      let client = makeEcho(socket)
      return (socket, client, try loop.add(client))
    }
    let prober = try DatagramSocket(bind: loopback4)
    let outbox = DatagramOutbox()
    for (index, client) in clients.enumerated() {
      for _ in 0..<3 {
        _ = outbox.append {
          $0.append(UInt8(index))
          return client.0.boundEndpoint
        }
      }
    }
    var metrics = TransportMetrics()
    outbox.send(through: prober, counting: &metrics)
    for (_, client, _) in clients { try client.state.waitForChange { $0.1 == 3 ? () : nil } }
    for (_, _, id) in clients { loop.remove(id) }
    let inbox = DatagramInbox()
    var echoes: [UInt16: [UInt8]] = [:]
    repeat {
      try inbox.receive(from: prober)
      for index in 0..<inbox.count {
        let byte = inbox.withDatagram(at: index) { $0[0] }
        echoes[inbox.source(at: index)?.port ?? 0, default: []].append(byte)
      }
    } while inbox.count > 0
    for (index, client) in clients.enumerated() {
      #expect(echoes[client.0.boundEndpoint.port] == [UInt8](repeating: UInt8(index), count: 3))
    }
  }

  /// The callbacks received by a client with many sockets and a listener.
  private struct Turns {
    var registrations: [RegistrationID] = []
    var listener: RegistrationID?
    var callCount = 0
    /// The number of datagram callbacks before the listener's first callback.
    var countBeforeListener: Int?
  }

  @Test func `A listener is not starved by many readable datagram sockets`() throws {
    let sockets = try (0..<300).map { _ in try DatagramSocket(bind: loopback4) }
    let outbox = DatagramOutbox()
    for socket in sockets {
      _ = outbox.append {
        $0.append(1)
        return socket.boundEndpoint
      }
    }
    var metrics = TransportMetrics()
    outbox.send(through: sockets[0], counting: &metrics)
    let listener = try StreamListener(bind: loopback4)
    let connection = try StreamConnection(connectingTo: listener.boundEndpoint)
    let client = TestClient(
      Turns(),
      onAttach: { turns, context, id throws(SystemError) in
        for socket in sockets {
          turns.registrations.append(try context.register(socket, .readable, as: 1, for: id))
        }
        turns.listener = try context.register(listener, .readable, as: 0, for: id)
      },
      onReady: { turns, source, _, _ in
        // Nothing is read, so every socket stays ready.
        if source == 1 { turns.callCount += 1 }
        if source == 0, turns.countBeforeListener == nil {
          turns.countBeforeListener = turns.callCount
        }
      },
      onDetach: { turns, context in
        for (socket, id) in zip(sockets, turns.registrations) { context.deregister(socket, id) }
        if let id = turns.listener { context.deregister(listener, id) }
      }
    )
    let loop = try EventLoop()
    let id = try loop.add(client)
    let count = try client.state.waitForChange { $0.countBeforeListener }
    #expect(count <= 64)
    _ = try client.state.waitForChange { $0.callCount > 900 ? () : nil }
    loop.remove(id)
    withExtendedLifetime(connection) {}
  }

  @Test func `A released loop with no clients stops its thread and closes its descriptors`() async {
    await #expect(processExitsWith: .success) {
      let before = ProcessResources()
      for _ in 0..<20 {
        let loop = try EventLoop()
        let socket = try DatagramSocket(bind: loopback4)
        let client = TestClient<RegistrationID?>(
          nil,
          onAttach: { state, context, id throws(SystemError) in
            state = try context.register(socket, .readable, as: 0, for: id)
          },
          onDetach: { state, context in
            if let registration = state { context.deregister(socket, registration) }
          }
        )
        let id = try loop.add(client)
        // The thread must keep running until the pending removal completes.
        loop.removeSoon(id)
      }
      let isClean = pollBlocking { ProcessResources().hasNoLeak(since: before) }
      precondition(isClean, "\(before) \(ProcessResources())")
    }
  }
}
