import GrapevineCore

// Simulates UDP delivery, with loss, delay, duplication, bandwidth limits and partitions.
extension Simulation {
  /// Starts to count the addresses that each node sends packets to.
  package func recordDestinations() { for node in nodes { node.destinations = [] } }

  /// How many connections each node would have opened for its packets.
  package var destinationCounts: [Int] { nodes.compactMap(\.destinations?.count) }

  /// Sends a datagram from a node.
  func transmit(_ bytes: [UInt8], from node: Int, to target: Endpoint) {
    checks.didSend(bytes, from: node, to: target)
    nodes[node].countPacketOut(at: time)
    nodes[node].destinations?.insert(target)
    nodes[node].traffic.packetBytesOut += bytes.count
    guard let targetNode = nodesByEndpoint[target] else {
      networkCounters.noReceiver += 1
      trace?.packet(at: now, from: Trace.name(node), to: "\(target)", bytes, .noReceiver)
      return
    }
    let isChange = bytes.kind == .push || bytes.kind == .delta
    countCrossing(bytes.count + Traffic.headerSize, isChange: isChange, from: node, to: targetNode)
    transmitCopy(bytes, from: node, to: target, targetNode)
    if conditions.duplication.sample(&random) {
      networkCounters.duplicated += 1
      transmitCopy(bytes, from: node, to: target, targetNode)
    }
  }

  private func transmitCopy(
    _ bytes: [UInt8],
    from node: Int,
    to target: Endpoint,
    _ targetNode: Int
  ) {
    guard !isPartitioned(node, from: targetNode) else {
      networkCounters.partitioned += 1
      traceDrop(bytes, node, targetNode, .cut)
      return
    }
    let rule = rules.isEmpty ? nil : rules[Link(source: node, target: targetNode)]
    guard bytes.count <= min(conditions.datagramSizeLimit, rule?.datagramSizeLimit ?? .max) else {
      networkCounters.tooLarge += 1
      traceDrop(bytes, node, targetNode, .tooLarge)
      return
    }
    guard !(rule?.loss ?? conditions.loss).sample(&random) else {
      networkCounters.lost += 1
      traceDrop(bytes, node, targetNode, .lost)
      return
    }
    let size = bytes.count + Traffic.headerSize
    guard let departure = departureTime(of: size, from: node, to: targetNode, isBounded: true)
    else {
      networkCounters.queueFull += 1
      traceDrop(bytes, node, targetNode, .queueFull)
      return
    }
    var delay = (rule?.latency ?? latency(from: node, to: targetNode)).sample(&random)
    if conditions.reordering.sample(&random) {
      networkCounters.reordered += 1
      delay += 1 + random.below(max(1, conditions.reorderingDelay.wholeNanoseconds))
    }
    let packet = packets.add(bytes, from: nodes[node].endpoint, to: target, node: targetNode)
    heap.push(.arrival(packet: packet), at: departure + delay)
  }

  /// Returns the time at which `size` bytes have passed the node's uplink and the link to `target`.
  ///
  /// Returns nil if `isBounded` is true and one of the queues is full.
  func departureTime(of size: Int, from node: Int, to target: Int, isBounded: Bool) -> UInt64? {
    let limit = isBounded ? conditions.lineQueueLimit : nil
    var departure = time
    if let rate = nodes[node].bandwidth ?? conditions.nodeBandwidth {
      guard
        let sent = nodes[node].uplink.send(size, at: departure, rate: rate, queueLimit: limit)
      else { return nil }
      departure = sent
    }
    if let (link, rate) = bottleneck(from: node, to: target) {
      guard
        let sent = linkQueues[link, default: LinkQueue()]
          .send(size, at: departure, rate: rate, queueLimit: limit)
      else { return nil }
      departure = sent
    }
    return departure
  }

  /// Passes a datagram through the target's downlink.
  ///
  /// - Returns: The node whose engine was called, if any.
  func packetArrived(_ packet: Int) -> Int? {
    let node = packets[packet].targetNode
    guard let rate = nodes[node].bandwidth ?? conditions.nodeBandwidth else {
      return deliver(packet)
    }
    let size = packets[packet].bytes.count + Traffic.headerSize
    let limit = conditions.lineQueueLimit
    guard
      let arrival = nodes[node].downlink.send(size, at: time, rate: rate, queueLimit: limit)
    else {
      networkCounters.queueFull += 1
      traceArrival(packet, .queueFull)
      packets.remove(packet)
      return nil
    }
    heap.push(.delivery(packet: packet), at: arrival)
    return nil
  }

  /// Delivers a datagram to the target process, or buffers it if that process is paused.
  ///
  /// - Returns: The node whose engine was called, if any.
  func deliver(_ index: Int) -> Int? {
    let node = packets[index].targetNode
    guard nodes[node].endpoint == packets[index].target, nodes[node].state.isAlive else {
      networkCounters.noReceiver += 1
      traceArrival(index, .noReceiver)
      packets.remove(index)
      return nil
    }
    guard nodes[node].state == .running else {
      buffer(index, for: node)
      return nil
    }
    traceArrival(index, .delivered)
    let source = packets[index].source
    var bytes = packets.extractBytes(index)
    hashInput(node, code: 2)
    fingerprint.absorb(bytes)
    nodes[node].traffic.packetsIn += 1
    nodes[node].traffic.packetBytesIn += bytes.count
    nodes[node].engine.receive(bytes.span, from: source, now: clockReading(of: node))
    let input = Input.datagram(bytes.kind, size: bytes.count, source: source)
    packets.remove(index, returning: &bytes)
    drive(node, after: input)
    return node
  }

  /// Buffers a datagram for a paused process, or drops it if the receive buffer is full.
  private func buffer(_ packet: Int, for node: Int) {
    let size = packets[packet].bytes.count
    guard nodes[node].inboxSize + size <= conditions.receiveBufferSize else {
      networkCounters.bufferFull += 1
      traceArrival(packet, .bufferFull)
      packets.remove(packet)
      return
    }
    nodes[node].inbox.append(packet)
    nodes[node].inboxSize += size
  }

  private func traceDrop(_ bytes: [UInt8], _ source: Int, _ target: Int, _ outcome: Trace.Outcome) {
    trace?.packet(at: now, from: Trace.name(source), to: Trace.name(target), bytes, outcome)
  }

  private func traceArrival(_ index: Int, _ outcome: Trace.Outcome) {
    guard let trace else { return }
    let packet = packets[index]
    let source = nodesByEndpoint[packet.source].map(Trace.name) ?? "\(packet.source)"
    trace.packet(at: now, from: source, to: Trace.name(packet.targetNode), packet.bytes, outcome)
  }
}

// MARK: Links and partitions
extension Simulation {
  /// Blocks all traffic between the two sets of nodes, in both directions.
  @discardableResult
  package func partition(_ nodes: [Int], from others: [Int]) -> PartitionID {
    addPartition(nodes, others, isSymmetric: true)
  }

  /// Blocks all traffic between `nodes` and all other nodes.
  @discardableResult
  package func isolate(_ nodes: [Int]) -> PartitionID {
    partition(nodes, from: nodeIndices.filter { !nodes.contains($0) })
  }

  /// Blocks traffic from `sources` to `targets`, but not in the opposite direction.
  @discardableResult
  package func partitionOneWay(from sources: [Int], to targets: [Int]) -> PartitionID {
    addPartition(sources, targets, isSymmetric: false)
  }

  /// Heals one partition, leaving any others in place.
  package func heal(_ id: PartitionID) {
    trace?.logFault(at: now, nil, "partition \(id.rawValue) heals")
    partitions.removeAll { $0.id == id }
    updateStalls()
    updateFaultLog()
  }

  package var hasPartition: Bool { !partitions.isEmpty }

  /// Heals all partitions.
  package func healAll() {
    trace?.logFault(at: now, nil, "all partitions heal")
    partitions.removeAll()
    updateStalls()
    updateFaultLog()
  }

  /// Sets the rule for one direction of a link; nil removes it.
  package func setLink(from source: Int, to target: Int, _ rule: LinkRule?) {
    trace?.logFault(at: now, source, "link to \(Trace.name(target)): \(Trace.summary(rule))")
    rules[Link(source: source, target: target)] = rule
    updateFaultLog()
  }

  /// Sets the rule for both directions of a link; nil removes it.
  package func setLink(between first: Int, and second: Int, _ rule: LinkRule?) {
    setLink(from: first, to: second, rule)
    setLink(from: second, to: first, rule)
  }

  /// Sets the rule for all links to and from a node; nil removes it.
  package func setLinks(of node: Int, _ rule: LinkRule?) {
    trace?.logFault(at: now, node, "all links: \(Trace.summary(rule))")
    for other in nodeIndices where other != node {
      rules[Link(source: node, target: other)] = rule
      rules[Link(source: other, target: node)] = rule
    }
    updateFaultLog()
  }

  /// Sets the rule for all links within a group of nodes.
  package func setLinks(among group: [Int], _ rule: LinkRule) {
    trace?.logFault(at: now, nil, "links among \(group): \(Trace.summary(rule))")
    for source in group {
      for target in group { rules[Link(source: source, target: target)] = rule }
    }
    updateFaultLog()
  }

  func isPartitioned(_ source: Int, from target: Int) -> Bool {
    for partition in partitions where partition.separates(source, from: target) { return true }
    return false
  }

  private func addPartition(
    _ sources: [Int],
    _ targets: [Int],
    isSymmetric: Bool
  ) -> PartitionID {
    partitionCount += 1
    let id = PartitionID(rawValue: partitionCount)
    let sign = isSymmetric ? "|" : "→|"
    trace?.logFault(at: now, nil, "partition \(id.rawValue): \(sources) \(sign) \(targets)")
    partitions.append(
      Partition(id: id, sources: sources, targets: targets, isSymmetric: isSymmetric)
    )
    updateStalls()
    updateFaultLog()
    return id
  }
}
