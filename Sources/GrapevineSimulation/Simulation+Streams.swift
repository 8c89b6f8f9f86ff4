import GrapevineCore

// The sending side of simulated TCP streams: stream actions, flow control and delays.
extension Simulation {
  /// The maximum size of a chunk.
  ///
  /// Each chunk gets a random size, so that frames arrive in pieces.
  private static var chunkSizeLimit: Int { 16_384 }
  /// The delay of a chunk that no retransmission gets through; the engines give up sooner.
  private static var hangTime: TimeAmount { .seconds(120) }

  /// Performs an engine's pending stream actions.
  ///
  /// - Returns: Whether the engine was notified of a write, and so may have more output.
  func performStreamActions(_ node: Int) -> Bool {
    var hasNotifiedEngine = false
    while let action = nodes[node].engine.nextStreamAction() {
      switch action {
      case .open(let id, let target): openStream(id, from: node, to: target)
      case .send(let id, let bytes):
        hasNotifiedEngine = send(bytes, on: id, of: node) || hasNotifiedEngine
      case .finish(let id): finishStream(id, of: node)
      case .abort(let id): abortStream(id, of: node)
      case .keepOpen: break
      }
    }
    return hasNotifiedEngine
  }

  private func openStream(_ id: StreamID, from node: Int, to target: Endpoint) {
    nodes[node].traffic.streamsOut += 1
    ephemeralPortCount = (ephemeralPortCount + 1) % 28_000
    let source = nodes[node].endpoint.with(port: 32_768 + ephemeralPortCount)
    let acceptor = nodesByEndpoint[target]
    let handle = connections.add { serial in
      Connection(
        serial: serial,
        opener: node,
        target: target,
        source: source,
        openedAt: time,
        acceptor: acceptor,
        isProxied: acceptor.map { nodes[$0].isProxied } ?? false,
        openerStream: id
      )
    }
    nodes[node].streams[id] = handle
    traceStream(handle, "opens")
    heap.push(.streamTimeout(handle), at: time + conditions.streamTimeout.wholeNanoseconds)
    guard let acceptor else {
      transmitChunk(
        .closed(.unreachable),
        handle.reversed,
        isLocal: true,
        after: conditions.latency.mean
      )
      return
    }
    guard rules[Link(source: node, target: acceptor)]?.rejectsStreams != true else {
      return transmitChunk(.closed(.refused), handle.reversed, isLocal: true, after: 0)
    }
    guard rules[Link(source: node, target: acceptor)]?.dropsStreams != true else { return }
    updateStall(handle.connection)
    transmitChunk(.connect, handle, after: transitTime(from: node, to: acceptor, size: 0))
  }

  /// Queues bytes on a stream, and returns whether the engine was notified of an immediate write.
  private func send(_ bytes: [UInt8], on id: StreamID, of node: Int) -> Bool {
    guard let handle = nodes[node].streams[id] else { return false }
    connections[handle.connection]?[handle.isForward].pending.append(contentsOf: bytes)
    let queued = connections[handle.connection]?[handle.isForward].pending.count ?? 0
    nodes[node].traffic.streamQueuePeak = max(nodes[node].traffic.streamQueuePeak, queued)
    checks.didQueue(queued, by: node)
    return flushStream(handle)
  }

  private func finishStream(_ id: StreamID, of node: Int) {
    guard let handle = nodes[node].streams[id] else { return }
    connections[handle.connection]?[handle.isForward].isFinishing = true
    traceStream(handle, "finishes")
    nodes[node].streams[id] = nil
    connections[handle.connection]?.detachSender(handle.isForward)
    _ = flushStream(handle)
    removeIfClosed(handle)
  }

  private func abortStream(_ id: StreamID, of node: Int) {
    guard let handle = nodes[node].streams[id] else { return }
    traceStream(handle, "aborts")
    nodes[node].streams[id] = nil
    connections[handle.connection]?.detachSender(handle.isForward)
    connections[handle.connection]?[handle.isForward].pending.removeAll()
    sendClosure(.reset, handle)
    removeIfClosed(handle)
  }

  /// Sends a close notification to the peer, behind any data in flight.
  func sendClosure(_ closure: StreamClosure, _ handle: StreamHandle) {
    guard let connection = connections[handle.connection],
      let sender = connection.sender(handle.isForward),
      let receiver = connection.receiver(handle.isForward)
    else { return }
    transmitChunk(.closed(closure), handle, after: transitTime(from: sender, to: receiver, size: 0))
  }

  /// Moves as many queued bytes into the network as the peer's window allows.
  ///
  /// - Returns: Whether the sender's engine was notified of the write.
  func flushStream(_ handle: StreamHandle) -> Bool {
    guard let connection = connections[handle.connection],
      connection.senderIsConnected(handle.isForward),
      let sender = connection.sender(handle.isForward),
      let receiver = connection.receiver(handle.isForward),
      nodes[sender].state == .running
    else { return false }
    var written = 0
    let isThin = queues(from: sender, to: receiver).contains { $0.rate != nil }
    while let chunk = nextChunk(handle, isThin: isThin) {
      written += chunk.count
      let overflows = queues(from: sender, to: receiver).contains { queue, rate in
        rate.flatMap { queue?.isFull(at: time, rate: $0, limit: conditions.lineQueueLimit) } == true
      }
      let delay = transitTime(from: sender, to: receiver, size: chunk.count)
      if overflows {
        connections[handle.connection]?[handle.isForward].congestion
          .recordOverflow(arrival: time + delay, now: time)
      }
      transmitChunk(.bytes(chunk), handle, after: delay)
    }
    if let direction = connections[handle.connection]?[handle.isForward],
      direction.isFinishing, direction.pending.isEmpty
    {
      direction.isFinishing = false
      sendClosure(.ended, handle)
    }
    guard written > 0 else { return false }
    nodes[sender].traffic.streamBytesOut += written
    countCrossing(written, isChange: true, from: sender, to: receiver)
    guard let id = connection.senderStream(handle.isForward) else { return false }
    nodes[sender].engine.streamWrote(id, written, now: clockReading(of: sender))
    return true
  }

  /// Returns the queues that a chunk passes, with their rates.
  private func queues(from sender: Int, to receiver: Int) -> [(queue: LinkQueue?, rate: UInt64?)] {
    let bottleneck = bottleneck(from: sender, to: receiver)
    return [
      (nodes[sender].uplink, nodes[sender].bandwidth ?? conditions.nodeBandwidth),
      (bottleneck.flatMap { linkQueues[$0.link] }, bottleneck?.rate),
      (nodes[receiver].downlink, nodes[receiver].bandwidth ?? conditions.nodeBandwidth),
    ]
  }

  private func nextChunk(_ handle: StreamHandle, isThin: Bool) -> [UInt8]? {
    guard let direction = connections[handle.connection]?[handle.isForward],
      !direction.pending.isEmpty
    else { return nil }
    var window = conditions.streamWindow - direction.unacknowledged
    guard window > 0, !isThin || direction.unacknowledged < direction.congestion.window else {
      return nil
    }
    // As in TCP, the rest of a window waits. Otherwise its chunks would get smaller and smaller.
    let least = min(StreamCongestion.segmentSize, direction.pending.count)
    guard window >= least || direction.unacknowledged == 0 else { return nil }
    if isThin { window = min(window, direction.congestion.chunkSizeLimit) }
    let randomSize = 1 + Int(random.below(UInt64(Self.chunkSizeLimit)))
    let size = min(randomSize, window, direction.pending.count)
    direction.unacknowledged += size
    return direction.pending.popFirst(size)
  }

  /// Puts a chunk in flight, behind all earlier chunks.
  func transmitChunk(
    _ content: Connection.Content,
    _ handle: StreamHandle,
    isLocal: Bool = false,
    after delay: UInt64
  ) {
    guard let direction = connections[handle.connection]?[handle.isForward] else { return }
    let arrival = max(time + delay, direction.lastArrival)
    direction.lastArrival = arrival
    direction.inFlight.append(.init(content: content, arrival: arrival, isLocal: isLocal))
    if direction.scheduledAt == nil, direction.inFlight.count == 1 {
      scheduleChunk(handle, at: arrival)
    }
  }

  /// Returns a chunk's transit time, including latency, bandwidth delay and retransmissions.
  func transitTime(from sender: Int, to receiver: Int, size: Int) -> UInt64 {
    let rule = rules[Link(source: sender, target: receiver)]
    let loss = rule?.loss ?? conditions.loss
    let latency = (rule?.latency ?? latency(from: sender, to: receiver)).sample(&random)
    let segmentCount = max(1, (size - 1) / StreamCongestion.segmentSize + 1)
    let wireSize = size + segmentCount * 40
    let departure =
      departureTime(of: wireSize, from: sender, to: receiver, isBounded: false) ?? time
    var delay = departure - time + latency
    if let rate = nodes[receiver].bandwidth ?? conditions.nodeBandwidth {
      let arrival = nodes[receiver].downlink
        .send(wireSize, at: time + delay, rate: rate, queueLimit: nil)
      delay = max(delay, (arrival ?? time) - time)
    }
    if segmentCount > 1, rule?.dropsFullSegments == true { return Self.hangTime.nanoseconds }
    var isLost = false
    for _ in 0..<segmentCount where loss.sample(&random) { isLost = true }
    var timeout = conditions.retransmissionDelay.wholeNanoseconds
    for _ in 0..<6 where isLost {
      delay += timeout
      timeout *= 2
      isLost = loss.sample(&random)
    }
    return delay
  }

  /// Traces a stream event from the sender's point of view.
  func traceStream(_ handle: StreamHandle, _ text: String, size: Int? = nil) {
    guard let trace, let connection = connections[handle.connection],
      let node = connection.sender(handle.isForward)
    else { return }
    let target = connection.receiver(handle.isForward).map(Trace.name) ?? "\(connection.target)"
    trace.logStream(at: now, node, to: target, size: size, text)
  }

  func scheduleChunk(_ handle: StreamHandle, at time: UInt64) {
    connections[handle.connection]?[handle.isForward].scheduledAt = time
    heap.push(.streamChunk(handle), at: time)
  }

  /// Removes a connection once both ends have closed it and nothing is in flight.
  func removeIfClosed(_ handle: StreamHandle) {
    guard let connection = connections[handle.connection],
      connection.openerStream == nil, connection.acceptorStream == nil,
      connection.forward.inFlight.isEmpty, connection.backward.inFlight.isEmpty,
      !connection.forward.isFinishing, !connection.backward.isFinishing
    else { return }
    connections.remove(handle.connection)
  }
}

extension Simulation {
  /// Describes the open connections that nodes in `group` initiated.
  package func describeOpenStreams(among group: [Int]) -> [String] {
    connections.indices.compactMap { index in
      guard let connection = connections[index], group.contains(connection.opener),
        connection.openerStream != nil || connection.acceptorStream != nil
      else { return nil }
      let target = connection.acceptor.map { "node \($0)" } ?? "\(connection.target)"
      let age = (time - connection.openedAt) / 1_000_000
      let state =
        connection.stalledSince != nil
        ? "stalled" : connection.openerIsConnected ? "connected" : "connecting"
      let waiting = connection.forward.pending.count + connection.backward.pending.count
      return "node \(connection.opener) opened a stream to \(target) \(age) ms ago: \(state), "
        + "\(waiting) bytes are waiting"
    }
  }
}
