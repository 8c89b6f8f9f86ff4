package import GrapevineCore

// Fakes engine misbehavior, so that tests can show that the checks detect it.
extension Simulation {
  /// Handles an event as if the node's engine had emitted it.
  package func pretend(_ event: EngineEvent, at node: Int) {
    handleEvent(event, at: node)
  }

  /// Sends packets as if the node's engine had sent them.
  ///
  /// The packets count as the answer to a packet from `target` with the given `kind` and `size`. If
  /// `kind` is nil, they count as the result of an API call.
  package func pretend(
    sending packets: [[UInt8]],
    to target: Endpoint,
    from node: Int,
    answering kind: PacketKind? = nil,
    size: Int = 0
  ) {
    for packet in packets { transmit(packet, from: node, to: target) }
    drive(
      node,
      after: kind.map { .datagram($0, size: size, source: target) } ?? .call
    )
  }

  /// Applies changes to a node's engine, but reports them to the checks as rejected.
  package func pretend(refusing changes: [Change], at node: Int) throws(StateError) {
    let previous = nodes[node].read { $0.ownVersion }
    _ = try nodes[node].engine.update(changes, now: clockReading(of: node))
    verifyRejectedUpdate(node, after: previous)
  }

  /// Reports to the checks that `size` bytes are queued on one of the node's streams.
  package func pretend(queueing size: Int, at node: Int) {
    checks.didQueue(size, by: node)
  }

  /// Reports `deadline` to the checks as the engine's next deadline after a wake-up.
  package func pretend(nextDeadline deadline: Instant, at node: Int) {
    drive(node, after: .deadline(next: deadline))
  }

  /// Changes a node's engine, and reports that to the checks as the work of a timer.
  package func pretend(timerAt node: Int, _ body: (inout Engine, Instant) -> Void) {
    body(&nodes[node].engine, clockReading(of: node))
    drive(node, after: .deadline(next: nodes[node].engine.nextDeadline))
  }

  /// Makes the checks assume `configuration` for a node, while the engine keeps its real settings.
  package func pretend(_ configuration: GossipConfiguration, at node: Int) {
    nodes[node].configuration = configuration
  }

  /// Delivers a forged packet to a node.
  package func inject(_ packet: [UInt8], from source: Endpoint, to node: Int) {
    let index = packets.add(packet, from: source, to: nodes[node].endpoint, node: node)
    heap.push(.arrival(packet: index), at: time)
  }
}
