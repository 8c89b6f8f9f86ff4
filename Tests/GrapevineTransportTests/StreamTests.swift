import Glibc
import GrapevineCore
import GrapevineTransport
import Testing

@Suite struct StreamTests {
  /// One end of a connection on an event loop, which writes queued data and stores received data.
  struct End {
    var connection: StreamConnection?
    var registration: RegistrationID?
    var id = ClientID(rawValue: 0)
    var isConnecting = false
    /// Whether received data is sent back instead of stored.
    var isEcho = false
    /// Whether reading is disabled.
    var isDeaf = false
    var received: [UInt8] = []
    var hasEnded = false
    var error: SystemError?

    mutating func watch(_ context: EventLoop.Context) {
      guard let connection, let registration else { return }
      var interest: Interest = isDeaf ? [] : .readable
      if isConnecting || connection.queuedByteCount > 0 { interest.insert(.writable) }
      context.setInterest(interest, of: connection, registration)
    }

    mutating func work(_ readiness: Readiness, _ context: EventLoop.Context) {
      guard let connection else { return }
      do {
        if isConnecting {
          try connection.checkConnected()
          isConnecting = false
        }
        if !isDeaf {
          switch try connection.read(into: context.streamBuffer) {
          case .wouldBlock: break
          case .ended:
            hasEnded = true
            isDeaf = true
          case .bytes(let count):
            let bytes = Array(context.streamBuffer[..<count])
            if isEcho { connection.enqueue(bytes) } else { received += bytes }
          }
        }
        _ = try connection.flush()
        watch(context)
      } catch {
        self.error = error
        leave(context)
      }
    }

    mutating func leave(_ context: EventLoop.Context) {
      if let connection, let registration { context.deregister(connection, registration) }
      connection = nil
    }
  }

  private func makeEnd(_ end: sending End) -> TestClient<End> {
    TestClient(
      end,
      onAttach: { end, context, id throws(SystemError) in
        guard let connection = end.connection else { return }
        end.id = id
        let interest: Interest = end.isConnecting ? .writable : .readable
        end.registration = try context.register(connection, interest, as: 9, for: id)
        end.watch(context)
      },
      onReady: { end, _, readiness, context in end.work(readiness, context) },
      onPoke: { end, context in end.work([], context) },
      onDetach: { end, context in end.leave(context) }
    )
  }

  /// Waits for the next incoming connection and accepts it.
  private func accept(from listener: StreamListener) throws -> StreamConnection {
    var accepted: StreamConnection?
    let hasCome = pollBlocking {
      accepted = try? listener.accept()?.connection
      return accepted != nil
    }
    #expect(hasCome)
    return try #require(accepted)
  }

  @Test(arguments: Backend.all)
  func `Two megabytes come back intact from an echo server that is slower than the sender`(
    _ backend: Backend
  ) throws {
    let loop = try EventLoop()
    let listener = try backend.listen()
    let connection = try backend.connect(to: listener.boundEndpoint)
    var sent = (0..<1 << 16).map { UInt8(truncatingIfNeeded: $0 ^ $0 >> 8) }
    while sent.count < 2 << 20 { sent += sent }
    for start in stride(from: 0, to: sent.count, by: 50_000) {
      connection.enqueue(Array(sent[start..<min(start + 50_000, sent.count)]))
    }
    var near = End(connection: connection)
    near.isConnecting = true
    let client = makeEnd(near)
    let clientID = try loop.add(client)
    var far = End(connection: try accept(from: listener))
    far.isEcho = true
    let echo = makeEnd(far)
    let echoID = try loop.add(echo)
    let received = try client.state.waitForChange { [size = sent.count] in
      $0.received.count >= size ? $0.received : nil
    }
    #expect(received == sent)
    loop.remove(clientID)
    loop.remove(echoID)
  }

  @Test(arguments: Backend.all)
  func `Unsent data stays queued until the peer reads`(_ backend: Backend) throws {
    let listener = try backend.listen()
    let sender = try backend.connect(to: listener.boundEndpoint)
    let receiver = try accept(from: listener)
    try sender.checkConnected()
    let size = 64 << 20
    sender.enqueue([UInt8](repeating: 7, count: size))
    var written = try sender.flush()
    #expect(written < size)
    #expect(sender.queuedByteCount == size - written)
    let buffer = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 65_536)
    defer { buffer.deallocate() }
    var read = 0
    let hasArrived = pollBlocking {
      while case .bytes(let count)? = try? receiver.read(into: buffer) { read += count }
      written += (try? sender.flush()) ?? 0
      return read == size
    }
    #expect(hasArrived)
    #expect(written == size)
    #expect(sender.queuedByteCount == 0)
  }

  @Test(arguments: Backend.all)
  func `Chunks of every size go out in order`(_ backend: Backend) throws {
    let listener = try backend.listen()
    let sender = try backend.connect(to: listener.boundEndpoint)
    let receiver = try accept(from: listener)
    var expected: [UInt8] = []
    for size in 0..<300 {
      let chunk = [UInt8](repeating: UInt8(truncatingIfNeeded: size), count: size)
      expected += chunk
      sender.enqueue(chunk)
    }
    #expect(sender.queuedByteCount == expected.count)
    let buffer = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 1_000)
    defer { buffer.deallocate() }
    var received: [UInt8] = []
    let hasArrived = pollBlocking {
      _ = try? sender.flush()
      while case .bytes(let count)? = try? receiver.read(into: buffer) {
        received += buffer[..<count]
      }
      return received.count == expected.count
    }
    #expect(hasArrived)
    #expect(received == expected)
  }

  @Test(arguments: Backend.all)
  func `End of stream arrives after all data that was sent before it`(_ backend: Backend) throws {
    let listener = try backend.listen()
    let sender = try backend.connect(to: listener.boundEndpoint)
    let receiver = try accept(from: listener)
    sender.enqueue([1, 2, 3])
    #expect(try sender.flush() == 3)
    try sender.shutdownSending()
    let buffer = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 10)
    defer { buffer.deallocate() }
    var outcomes: [StreamConnection.ReadOutcome] = []
    let hasEnded = pollBlocking {
      if let outcome = try? receiver.read(into: buffer), outcome != .wouldBlock {
        outcomes.append(outcome)
      }
      return outcomes.last == .ended
    }
    #expect(hasEnded)
    #expect(outcomes == [.bytes(3), .ended])
    // The other direction is still open.
    receiver.enqueue([4])
    #expect(try receiver.flush() == 1)
  }

  @Test(arguments: Backend.all)
  func `Writing to a closed peer throws instead of raising SIGPIPE`(_ backend: Backend) throws {
    let listener = try backend.listen()
    let sender = try backend.connect(to: listener.boundEndpoint)
    var receiver: StreamConnection? = try accept(from: listener)
    receiver?.resetOnClose()
    receiver = nil
    var failure: SystemError?
    let hasFailed = pollBlocking {
      sender.enqueue([1])
      do throws(SystemError) {
        _ = try sender.flush()
      } catch {
        failure = error
      }
      return failure != nil
    }
    #expect(hasFailed)
    #expect(failure.map { StreamClosure($0) } == .reset)
  }

  @Test(arguments: Backend.all)
  func `Connecting to a closed port is refused`(_ backend: Backend) throws {
    let closed = try backend.listen().boundEndpoint
    let loop = try EventLoop()
    var end = End(connection: try backend.connect(to: closed))
    end.isConnecting = true
    let client = makeEnd(end)
    let id = try loop.add(client)
    let error = try client.state.waitForChange { $0.error }
    #expect(StreamClosure(error) == .refused)
    loop.remove(id)
  }

  @Test func `A connection uses the requested source address`() throws {
    let listener = try StreamListener(bind: loopback4)
    let source = Endpoint(ipv4: 0x7F00_0002, port: 7_000)
    let connection = try StreamConnection(connectingTo: listener.boundEndpoint, from: source)
    var found: Endpoint?
    let hasCome = pollBlocking {
      found = try? listener.accept()?.source
      return found != nil
    }
    #expect(hasCome)
    #expect(found?.with(port: 0) == source.with(port: 0))
    withExtendedLifetime(connection) {}
  }

  @Test(arguments: Backend.all)
  func `A pending event for a deregistered connection is discarded`(
    _ backend: Backend
  ) throws {
    struct State {
      var connections: [StreamConnection] = []
      var registrations: [RegistrationID] = []
      var sources: [UInt64] = []
    }
    let listener = try backend.listen()
    let first = try backend.connect(to: listener.boundEndpoint)
    let second = try backend.connect(to: listener.boundEndpoint)
    let peers = [try accept(from: listener), try accept(from: listener)]
    let loop = try EventLoop()
    let isReady = Locked(false)
    let client = TestClient(
      State(connections: [first, second]),
      onAttach: { state, context, id throws(SystemError) in
        for (index, connection) in state.connections.enumerated() {
          let source = UInt64(index)
          state.registrations.append(
            try context.register(connection, .readable, as: source, for: id)
          )
        }
      },
      onReady: { state, source, _, context in
        state.sources.append(source)
        // The first event deregisters both, while the second is pending in the same iteration.
        for (connection, registration) in zip(state.connections, state.registrations) {
          context.deregister(connection, registration)
        }
        state.connections = []
      },
      onPoke: { _, _ in
        // Block the loop until both events are pending.
        isReady.wait { $0 ? () : nil }
      }
    )
    let id = try loop.add(client)
    loop.poke(id)
    for peer in peers {
      peer.enqueue([1])
      #expect(try peer.flush() == 1)
    }
    isReady.withLockNotifying { $0 = true }
    try client.state.waitForChange { $0.sources.isEmpty ? nil : () }
    loop.remove(id)
    #expect(client.state.withLock { $0.sources.count } == 1)
  }

  @Test(arguments: Backend.all)
  func `Closing with unread data resets the connection`(_ backend: Backend) throws {
    let listener = try backend.listen()
    let sender = try backend.connect(to: listener.boundEndpoint)
    var receiver: StreamConnection? = try accept(from: listener)
    sender.enqueue([1, 2, 3])
    #expect(try sender.flush() == 3)
    let buffer = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 1)
    defer { buffer.deallocate() }
    let hasRead = pollBlocking { (try? receiver?.read(into: buffer)) == .bytes(1) }
    #expect(hasRead)
    receiver = nil
    var failure: SystemError?
    let hasFailed = pollBlocking {
      do throws(SystemError) {
        _ = try sender.read(into: buffer)
      } catch {
        failure = error
      }
      return failure != nil
    }
    #expect(hasFailed)
    #expect(failure.map { StreamClosure($0) } == .reset)
  }

  @Test func `Connections leak no descriptors, however they end`() async {
    await #expect(processExitsWith: .success) {
      let before = ProcessResources()
      do {
        let listener = try StreamListener(bind: loopback4)
        for index in 0..<50 {
          let near = try StreamConnection(connectingTo: listener.boundEndpoint)
          let far = try listener.accept()
          near.enqueue([1, 2, 3])
          _ = try near.flush()
          if index % 2 == 0 { near.resetOnClose() }
          if index % 3 == 0 { try far?.connection.shutdownSending() }
        }
        let closed = try StreamListener(bind: loopback4).boundEndpoint
        for _ in 0..<10 { _ = try? StreamConnection(connectingTo: closed) }
        for _ in 0..<10 { _ = try? PortPair(bind: listener.boundEndpoint) }
      }
      let isClean = pollBlocking { ProcessResources().hasNoLeak(since: before) }
      precondition(isClean, "\(before) \(ProcessResources())")
    }
  }

  @Test func `Accept throws when descriptors run out, and works again later`() async {
    await #expect(processExitsWith: .success) {
      let listener = try StreamListener(bind: loopback4)
      let near = try StreamConnection(connectingTo: listener.boundEndpoint)
      var limits = rlimit()
      getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limits)
      let original = limits.rlim_cur
      limits.rlim_cur = 3
      setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limits)
      do throws(SystemError) {
        _ = try listener.accept()
        preconditionFailure("accepted without a descriptor")
      } catch {
        precondition(error.isExhaustion)
      }
      limits.rlim_cur = original
      setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limits)
      let accepted = try listener.accept()
      precondition(accepted != nil)
      withExtendedLifetime(near) {}
    }
  }
}
