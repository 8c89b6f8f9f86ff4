import GrapevineCore

// The receiving side of simulated TCP streams: delivery, timeouts, stalls and resets.
extension Simulation {
  /// Delivers the first in-flight chunk of one direction to its receiver.
  ///
  /// - Returns: The node whose engine was called, if any.
  func chunkArrived(_ handle: StreamHandle) -> Int? {
    guard connections.isCurrent(handle), let connection = connections[handle.connection],
      connection[handle.isForward].scheduledAt == time
    else { return nil }
    connections[handle.connection]?[handle.isForward].scheduledAt = nil
    guard let chunk = connection[handle.isForward].inFlight.first else { return nil }
    guard chunk.isLocal || connection.stalledSince == nil else { return nil }
    guard let receiver = connection.receiver(handle.isForward) else {
      return removeFirstChunk(handle)
    }
    if nodes[receiver].state == .paused,
      connection.target == nodes[receiver].endpoint
        || !handle.isForward
    {
      acceptWhilePaused(chunk, handle)
      return nil
    }
    let calledNode = deliverChunk(chunk, of: connection, handle, to: receiver)
    _ = removeFirstChunk(handle)
    if let calledNode { drive(calledNode, after: .stream) }
    return calledNode
  }

  /// Removes the first in-flight chunk and schedules the next one.
  private func removeFirstChunk(_ handle: StreamHandle) -> Int? {
    _ = connections[handle.connection]?[handle.isForward].inFlight.popFirst()
    if let next = connections[handle.connection]?[handle.isForward].inFlight.first {
      scheduleChunk(handle, at: max(time, next.arrival))
    } else {
      removeIfClosed(handle)
    }
    return nil
  }

  /// Passes a chunk to the receiver's engine.
  ///
  /// - Returns: The receiver, if its engine was called.
  private func deliverChunk(
    _ chunk: Connection.Chunk,
    of connection: Connection,
    _ handle: StreamHandle,
    to receiver: Int
  ) -> Int? {
    if case .connect = chunk.content {
      return handleConnect(connection, handle, to: receiver, isAccepted: chunk.isAccepted)
    }
    if case .closed = chunk.content {
      connections[handle.connection]?.detachSender(!handle.isForward)
      connections[handle.connection]?[!handle.isForward].pending.removeAll()
      connections[handle.connection]?[!handle.isForward].isFinishing = false
    }
    guard let id = connection.receiverStream(handle.isForward) else { return nil }
    let reading = clockReading(of: receiver)
    switch chunk.content {
    case .connect: return nil
    case .accepted:
      traceStream(handle, "accepts")
      hashInput(receiver, code: 4)
      connections[handle.connection]?.openerIsConnected = true
      nodes[receiver].engine.streamOpened(id, from: connection.source.port, now: reading)
      _ = flushStream(handle.reversed)
    case .bytes(let bytes):
      traceStream(handle, "brings", size: bytes.count)
      hashInput(receiver, code: 5)
      fingerprint.absorb(bytes)
      nodes[receiver].traffic.streamBytesIn += bytes.count
      nodes[receiver].engine.streamReceived(id, bytes.span, now: reading)
      acknowledge(bytes.count, connection, handle)
    case .closed(let closure):
      traceStream(handle, "\(closure)")
      hashInput(receiver, code: 6)
      nodes[receiver].streams[id] = nil
      nodes[receiver].engine.streamClosed(id, closure, now: reading)
    }
    return receiver
  }

  /// Handles a connection request at the node that has, or last had, the target address.
  private func handleConnect(
    _ connection: Connection,
    _ handle: StreamHandle,
    to acceptor: Int,
    isAccepted: Bool
  ) -> Int? {
    guard nodes[acceptor].state == .running, nodes[acceptor].endpoint == connection.target else {
      // A proxy accepts the connection, then closes it because no process is listening.
      let closure: StreamClosure = connection.isProxied ? .ended : .refused
      if nodes[acceptor].state != .hostDead { sendClosure(closure, handle.reversed) }
      return nil
    }
    guard connection.openerStream != nil || connection.forward.inFlight.count > 1 else {
      return nil
    }
    hashInput(acceptor, code: 3)
    nodes[acceptor].traffic.streamsIn += 1
    let id = nodes[acceptor].engine
      .streamAccepted(from: connection.observedSource, now: clockReading(of: acceptor))
    nodes[acceptor].streams[id] = handle.reversed
    connections[handle.connection]?.acceptorStream = id
    connections[handle.connection]?.acceptorIsConnected = true
    if !isAccepted { sendAccepted(connection, handle) }
    return acceptor
  }

  private func sendAccepted(_ connection: Connection, _ handle: StreamHandle) {
    guard let acceptor = connection.acceptor else { return }
    let delay = transitTime(from: acceptor, to: connection.opener, size: 0)
    transmitChunk(.accepted, handle.reversed, after: delay)
  }

  /// Completes the TCP handshake for a paused process, as its kernel would.
  private func acceptWhilePaused(_ chunk: Connection.Chunk, _ handle: StreamHandle) {
    guard case .connect = chunk.content, !chunk.isAccepted,
      let connection = connections[handle.connection]
    else { return }
    connections[handle.connection]?[handle.isForward].inFlight.first?.isAccepted = true
    sendAccepted(connection, handle)
  }

  private func acknowledge(_ count: Int, _ connection: Connection, _ handle: StreamHandle) {
    guard let sender = connection.sender(handle.isForward),
      let receiver = connection.receiver(handle.isForward)
    else { return }
    let latency =
      rules[Link(source: receiver, target: sender)]?.latency ?? latency(from: receiver, to: sender)
    heap.push(
      .streamAcknowledgement(handle, count: count),
      at: time + latency.sample(&random)
    )
  }

  /// Handles an acknowledgement by reopening the sender's window.
  ///
  /// - Returns: The node whose engine was called, if any.
  func acknowledgementArrived(_ handle: StreamHandle, _ count: Int) -> Int? {
    guard connections.isCurrent(handle) else { return nil }
    connections[handle.connection]?[handle.isForward].unacknowledged -= count
    connections[handle.connection]?[handle.isForward].congestion
      .recordAcknowledged(count, limit: conditions.streamWindow, now: time)
    guard flushStream(handle), let sender = connections[handle.connection]?.sender(handle.isForward)
    else { return nil }
    hashInput(sender, code: 7)
    drive(sender, after: .stream)
    return sender
  }

  /// Closes a connection that has been connecting or stalled for too long.
  func streamTimedOut(_ handle: StreamHandle) {
    guard connections.isCurrent(handle), let connection = connections[handle.connection] else {
      return
    }
    let limit = conditions.streamTimeout.wholeNanoseconds
    let isStalled = connection.stalledSince.map { time - $0 >= limit } ?? false
    guard isStalled || (!connection.openerIsConnected && time - connection.openedAt >= limit) else {
      return
    }
    tearDown(handle, .timedOut)
  }
}

// MARK: Partitions, pauses and crashes
extension Simulation {
  /// Stalls the connections that cross a partition, and resumes the others.
  func updateStalls() {
    for index in connections.indices where connections[index] != nil { updateStall(index) }
  }

  func updateStall(_ index: Int) {
    guard let connection = connections[index], let acceptor = connection.acceptor else { return }
    let isStalled =
      isPartitioned(connection.opener, from: acceptor)
      || isPartitioned(acceptor, from: connection.opener)
      || hasDeadHost(connection.opener) || hasDeadHost(acceptor)
    guard isStalled != (connection.stalledSince != nil) else { return }
    let handle = StreamHandle(connection: index, serial: connection.serial, isForward: true)
    if isStalled {
      connections[index]?.stalledSince = time
      heap.push(.streamTimeout(handle), at: time + conditions.streamTimeout.wholeNanoseconds)
    } else {
      connections[index]?.stalledSince = nil
      let delay = conditions.retransmissionDelay.wholeNanoseconds
      reschedule(handle, delay)
      reschedule(handle.reversed, delay)
    }
  }

  /// Lets a resumed process read its buffered input and write its queued output.
  func resumeStreams(of node: Int) {
    for outward in outgoingHandles(from: node) {
      reschedule(outward.reversed, 0)
      heap.push(.streamAcknowledgement(outward, count: 0), at: time)
    }
  }

  /// Closes the connections of a process that died.
  func dropStreams(of node: Int, _ kind: CrashKind) {
    nodes[node].streams.removeAll()
    for outward in outgoingHandles(from: node) {
      let hadStream =
        connections[outward.connection]?.senderStream(outward.isForward) != nil
      connections[outward.connection]?.detachSender(outward.isForward)
      connections[outward.connection]?[outward.isForward].pending.removeAll()
      connections[outward.connection]?[outward.isForward].isFinishing = false
      if kind == .host {
        updateStall(outward.connection)
      } else if hadStream {
        // The kernel closes a connection gracefully, unless the process left bytes unread.
        let isRead = connections[outward.connection]?[!outward.isForward].inFlight.isEmpty == true
        sendClosure(isRead ? .ended : .reset, outward)
      }
      removeIfClosed(outward)
    }
  }

  /// Puts a proxy in front of a node's port for all later connections, or restarts that proxy.
  ///
  /// A restart closes the proxy's existing connections gracefully.
  package func restartProxy(of node: Int) {
    trace?.logFault(at: now, node, "its proxy starts")
    nodes[node].isProxied = true
    for outward in outgoingHandles(from: node)
    where !outward.isForward && connections[outward.connection]?.isProxied == true {
      tearDown(outward, .ended)
    }
  }

  /// Resets all connections of a node, as a restarted host, `ss -K` or a firewall does.
  package func resetStreams(of node: Int) {
    for outward in outgoingHandles(from: node) { tearDown(outward, .reset) }
  }

  /// Tears down a connection and notifies each end that still exists.
  func tearDown(_ handle: StreamHandle, _ closure: StreamClosure) {
    connections[handle.connection]?.stalledSince = nil
    for direction in [handle, handle.reversed] {
      connections[handle.connection]?[direction.isForward] = Connection.Direction()
      transmitChunk(.closed(closure), direction, isLocal: true, after: 0)
    }
  }

  /// Returns the outgoing direction of each of the node's connections.
  private func outgoingHandles(from node: Int) -> [StreamHandle] {
    var found: [StreamHandle] = []
    for index in connections.indices {
      guard let connection = connections[index] else { continue }
      for isForward in [true, false] where connection.sender(isForward) == node {
        found.append(
          StreamHandle(connection: index, serial: connection.serial, isForward: isForward)
        )
      }
    }
    return found
  }

  private func hasDeadHost(_ node: Int) -> Bool { nodes[node].state == .hostDead }

  private func reschedule(_ handle: StreamHandle, _ delay: UInt64) {
    guard let connection = connections[handle.connection],
      let chunk = connection[handle.isForward].inFlight.first
    else { return }
    scheduleChunk(handle, at: max(time + delay, chunk.arrival))
  }
}
