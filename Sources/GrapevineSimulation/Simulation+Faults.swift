import GrapevineCore

// Tracks active faults and process lifetimes, so that checks can excuse their effects.
extension Simulation {
  /// Recomputes which faults affect each node, after a change to the network or a process.
  func updateFaultLog() {
    let running = nodes.indices.filter { nodes[$0].state == .running }
    faults.setDegraded(isNetworkDegraded(running), at: time)
    for node in nodes.indices {
      faults.setCutOff(node, isCutOff(node, among: running), at: time)
    }
  }

  /// Returns whether the network-wide conditions are worse than members must tolerate.
  private func isNetworkDegraded(_ running: [Int]) -> Bool {
    let intervals = running.map { nodes[$0].configuration.interval.wholeNanoseconds }
    guard let shortest = intervals.min(), let longest = intervals.max() else { return false }
    let conditions = conditions
    var loss = conditions.loss.fraction
    if conditions.reorderingDelay.wholeNanoseconds > shortest {
      loss += conditions.reordering.fraction
    }
    // A push that a node doesn't forward counts as packet loss.
    if injectedFaultSites.contains(.prunedPush) {
      loss = 1 - (1 - loss) * (1 - 1 / Double(InjectedFaults.Site.prunedPush.rarity))
    }
    return loss > FalsePositiveCheck.lossLimit
      || conditions.latency.mean > shortest / FalsePositiveCheck.latencyDivisor
      || conditions.datagramSizeLimit < FalsePositiveCheck.datagramSizeMinimum
      || conditions.linkBandwidth ?? .max < FalsePositiveCheck.bandwidthMinimum
      || longest / FalsePositiveCheck.intervalRatioLimit > shortest
  }

  /// Returns whether a node is so poorly connected that others may declare it down.
  private func isCutOff(_ node: Int, among running: [Int]) -> Bool {
    if nodes[node].bandwidth ?? conditions.nodeBandwidth ?? .max
      < FalsePositiveCheck.bandwidthMinimum
    {
      return true
    }
    if abs(nodes[node].clock.drift) > FalsePositiveCheck.driftLimit { return true }
    guard !partitions.isEmpty || !rules.isEmpty else { return false }
    var (otherCount, cutCount) = (0, 0)
    for other in running where other != node {
      otherCount += 1
      if isLinkDegraded(node, other) || isLinkDegraded(other, node) { cutCount += 1 }
    }
    return cutCount > 0 && cutCount * FalsePositiveCheck.cutOffDivisor >= otherCount
  }

  private func isLinkDegraded(_ source: Int, _ target: Int) -> Bool {
    if isPartitioned(source, from: target) { return true }
    guard let rule = rules[Link(source: source, target: target)] else { return false }
    let interval = nodes[source].configuration.interval.wholeNanoseconds
    return rule.loss?.fraction ?? 0 > FalsePositiveCheck.lossLimit
      || rule.latency?.mean ?? 0 > interval / FalsePositiveCheck.latencyDivisor
      || rule.datagramSizeLimit ?? .max < FalsePositiveCheck.datagramSizeMinimum
      || rule.bandwidth ?? .max < FalsePositiveCheck.bandwidthMinimum
  }

  /// Returns whether a node's process is alive, has not left and has not given up its name.
  package func isMember(_ node: Int) -> Bool {
    nodes[node].state.isAlive && !nodes[node].hasLeft && !nodes[node].isSuperseded
  }

  /// Records that a process has started.
  func recordStart(_ node: Int) {
    let id = nodes[node].engine.localID
    nodes[node].isSuperseded = false
    recordNameConflict(of: node)
    faults.recordStart(node, as: id, at: time)
    updateFaultLog()
  }

  /// Records that a process is about to end or is no longer a member.
  func recordEnd(_ node: Int) {
    faults.recordEnd(node, successor: successor(of: node), at: time)
    recordNameConflict(of: node)
  }

  /// Records that a process has changed its identity.
  func recordIdentityChange(_ node: Int, to id: MemberID) {
    recordNameConflict(of: node)
    faults.recordEnd(node, successor: successor(of: node), at: time)
    faults.recordStart(node, as: id, at: time)
  }

  /// Returns another node that is still a member under the identity that `node` had until now.
  private func successor(of node: Int) -> Int? {
    let id = faults.identity(of: node)
    return nodes.indices.first { $0 != node && isMember($0) && faults.identity(of: $0) == id }
  }

  private func recordNameConflict(of node: Int) {
    if hasNameConflict(node) {
      faults.recordNameConflict(nodes[node].engine.localID.name, at: time)
    }
  }

  /// Returns whether another live process uses the node's name.
  package func hasNameConflict(_ node: Int) -> Bool {
    let candidates = nodesByName[NameKey(name: nodes[node].engine.localID.name)] ?? []
    return candidates.contains { $0 != node && nodes[$0].state.isAlive }
  }
}
