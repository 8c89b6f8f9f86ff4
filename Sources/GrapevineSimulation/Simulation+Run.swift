package import GrapevineCore

// The main loop: advances the clock, processes scheduled events and waits for convergence.
extension Simulation {
  /// The interval between full inspections, which visit the nodes round robin.
  private static var inspectionInterval: UInt64 { 1_000_000_000 }

  /// Advances the clock to the next scheduled event and processes it.
  ///
  /// - Returns: The node whose engine was called, if any.
  @discardableResult
  package func step() throws(Violation) -> Int? {
    guard let (dueTime, event) = heap.popFirst() else { return nil }
    time = dueTime
    stepCount += 1
    let node = dispatch(event)
    if recorder != nil, time >= nextInspectionTime { inspectNextNode() }
    if let violation { throw violation }
    return node
  }

  /// Runs until the simulation time reaches `end`.
  package func run(until end: Instant) throws(Violation) {
    while let next = heap.nextTime, next <= end.nanoseconds { try step() }
    time = max(time, end.nanoseconds)
  }

  package func run(for duration: Duration) throws(Violation) {
    try run(until: now + duration)
  }

  /// Runs while `condition` is true.
  ///
  /// The condition is evaluated after each engine call, and receives the index of that engine's
  /// node.
  ///
  /// - Returns: The time at which the condition became false, or nil if it still held at
  ///   `deadline`.
  package func run(
    deadline: Instant,
    while condition: (Simulation, Int) -> Bool
  ) throws(Violation) -> Instant? {
    while let next = heap.nextTime, next <= deadline.nanoseconds {
      if let node = try step(), !condition(self, node) { return now }
    }
    time = max(time, deadline.nanoseconds)
    return nil
  }

  /// Runs until the nodes in `group`, or all live nodes, have converged.
  ///
  /// - Returns: The time of convergence, or nil if they still differed at `deadline`.
  package func runUntilConverged(
    deadline: Instant,
    among group: [Int]? = nil
  ) throws(Violation) -> Instant? {
    if isConverged(among: group) { return now }
    return try run(deadline: deadline) { simulation, _ in
      !simulation.isConverged(among: group)
    }
  }

  /// Returns whether the nodes in `group`, or all live nodes, have converged.
  ///
  /// Nodes have converged if they have the same fingerprint and member count.
  ///
  /// - Complexity: O(1) while the last divergent pair still differs, otherwise O(nodes).
  package func isConverged(among group: [Int]? = nil) -> Bool {
    if group == nil, isLive(divergentPair.0), isLive(divergentPair.1),
      differ(divergentPair.0, divergentPair.1)
    {
      return false
    }
    let candidates = group ?? liveNodes
    guard let first = candidates.first else { return true }
    for other in candidates where differ(first, other) {
      divergentPair = (first, other)
      return false
    }
    return true
  }

  /// Describes how the two nodes in `divergentPair` differ.
  package func describeDivergence() -> String {
    let (first, second) = divergentPair
    guard second < nodes.count else { return "fewer than two nodes" }
    let mine = nodes[first].engine.memberSummaries(now: clockReading(of: first))
    let theirs = nodes[second].engine.memberSummaries(now: clockReading(of: second))
    let names = "node \(first) and node \(second)"
    for member in mine {
      guard let other = theirs.first(where: { $0.name.hasSameBytes(as: member.name) }) else {
        return "\(names) differ: only the first knows \(member)"
      }
      if other.id != member.id || other.version != member.version
        || other.isLive != member.isLive || other.address != member.address
      {
        return "\(names) differ: the first holds \(member), the second \(other)"
      }
      let key = MemberKey(member.id)
      let statuses = [first, second].map { nodes[$0].engine.status(of: key) }
      if let (one, another) = statuses[0].flatMap({ one in statuses[1].map { (one, $0) } }),
        one != another
      {
        return "\(names) differ: the first has \(member.id) as \(describe(one)), "
          + "the second as \(describe(another))"
      }
    }
    return "\(names) differ: \(mine.count) and \(theirs.count) members, fingerprints "
      + "\(nodes[first].engine.fingerprint) and \(nodes[second].engine.fingerprint)"
  }

  private func describe(_ status: MemberStatus) -> String {
    "\(status.state) (incarnation \(status.incarnation), suspected by "
      + "\(status.suspectedBy.count))"
  }

  /// Checks the full state of every running node against the ledger.
  ///
  /// - Throws: the first ``Violation``.
  package func verify(among group: [Int]? = nil) throws(Violation) {
    for node in nodes.indices where nodes[node].state == .running {
      checks.inspect(node, in: self)
    }
    if isConverged(among: group) { checks.didConverge(group ?? liveNodes) }
    if let violation { throw violation }
  }

  private func dispatch(_ event: ScheduledEvent) -> Int? {
    switch event {
    case .wake(let node): return wake(node) ? node : nil
    case .arrival(let packet): return packetArrived(packet)
    case .delivery(let packet): return deliver(packet)
    case .streamChunk(let handle): return chunkArrived(handle)
    case .streamAcknowledgement(let handle, let count):
      return acknowledgementArrived(handle, count)
    case .streamTimeout(let handle):
      streamTimedOut(handle)
      return nil
    case .action(let index):
      let body = scheduledActions[index]
      scheduledActions[index] = nil
      return body?(self)
    }
  }

  private func inspectNextNode() {
    nextInspectionTime = time + Self.inspectionInterval
    guard !nodes.isEmpty else { return }
    inspectionCount += 1
    let node = inspectionCount % nodes.count
    if nodes[node].state == .running { checks.inspect(node, in: self) }
  }

  private func isLive(_ node: Int) -> Bool {
    node < nodes.count && nodes[node].state == .running && !nodes[node].hasLeft
  }

  private func differ(_ first: Int, _ second: Int) -> Bool {
    nodes[first].engine.fingerprint != nodes[second].engine.fingerprint
      || nodes[first].engine.memberCount != nodes[second].engine.memberCount
  }
}
