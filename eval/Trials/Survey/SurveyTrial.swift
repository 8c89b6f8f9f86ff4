package import GrapevineSimulation
import GrapevineCore

/// Runs the writes of an ordinary cluster, and measures their delay and their cost.
package final class SurveyTrial {
  let cluster: OrdinaryCluster
  let simulation: Simulation
  private var random: Xoshiro256
  private var rare: WriteDelays
  private var steady: WriteDelays

  /// The number of keys that are set once.
  private static let rareCount: Int = 200
  /// The number of keys that a steady writer overwrites in turn.
  private static let keyCount: Int = 4
  static let warmUpSeconds: Int = 3

  package init(_ cluster: OrdinaryCluster) {
    self.cluster = cluster
    simulation = Simulation(seed: cluster.seed, checking: .limits)
    random = Xoshiro256(seed: ~cluster.seed)
    rare = WriteDelays(nodeCount: cluster.healthyCount, regionCount: cluster.regionCount)
    steady = rare
  }

  /// A quiet cluster runs longer, so that the rare writes don't make it busy.
  var seconds: Int { max(6, 2_400 / (cluster.rate + 40)) }

  package func run() throws(Violation) -> SurveyReport {
    try formCluster()
    simulation.eventHandler = { [unowned self] observed in
      guard case .member(.keySet(_, let entry)) = observed.event else { return }
      entry.key.utf8.first == UInt8(ascii: "r")
        ? rare.recordArrival(of: entry, at: observed.node, time: observed.time)
        : steady.recordArrival(of: entry, at: observed.node, time: observed.time)
    }
    defer { simulation.releaseScheduledActions() }
    beginFaults()
    if cluster.badDay != nil { try warmUp() }
    let before = traffic()
    scheduleWork()
    try simulation.run(for: .seconds(seconds))
    let (after, divisor) = (traffic(), cluster.size * seconds)
    _ = try simulation.run(deadline: simulation.now + .seconds(10)) { _, _ in
      !rare.isComplete || !steady.isComplete
    }
    let end = simulation.now
    simulation.eventHandler = nil
    let detachmentCount = (0..<cluster.healthyCount).reduce(0) { sum, node in
      sum + simulation.read(node) { engine, _ in engine.node.outbox.metrics.detachments }
    }
    let largeDelay = try writeLargeValues()
    simulation.healAll()
    func delay(isNear: Bool) -> Duration {
      max(
        rare.percentile95(isNear: isNear, now: end),
        steady.percentile95(isNear: isNear, now: end)
      )
    }
    return SurveyReport(
      cluster: cluster,
      delay: delay(isNear: false),
      nearDelay: delay(isNear: true),
      writeRate: (rare.count + steady.count) / seconds,
      packets: (after.packets - before.packets) / divisor,
      bytes: (after.bytes - before.bytes) / divisor,
      crossingBytes: Double(after.crossing - before.crossing) / Double(divisor),
      crossingChangeBytes: Double(after.changes - before.changes) / Double(divisor),
      detachmentCount: detachmentCount,
      hasConverged: try cluster.badDay != nil
        ? largeDelay != nil : simulation.runUntilConverged(deadline: end + .seconds(60)) != nil,
      largeDelay: largeDelay
    )
  }

  /// Cuts the last region off after a run, and watches the other members for up to a minute.
  ///
  /// - Returns: When all had declared that region down, and their reports about other members.
  package func loseRegion() throws(Violation) -> (time: Duration?, wrongCount: Int) {
    func isLost(_ node: Int) -> Bool { (node + 1).isMultiple(of: cluster.regionCount) }
    let (lost, start) = (simulation.nodeIndices.filter(isLost), simulation.now)
    var remaining = lost.count * (cluster.size - lost.count)
    var result: (time: Duration?, wrongCount: Int) = (nil, 0)
    simulation.eventHandler = { observed in
      guard case .member(.down(let id)) = observed.event, !isLost(observed.node) else { return }
      guard Int(id.name).map(isLost) == true else { return result.wrongCount += 1 }
      remaining -= 1
      if remaining == 0 { result.time = Duration(observed.time.since(start)) }
    }
    defer { simulation.eventHandler = nil }
    simulation.isolate(lost)
    _ = try simulation.run(deadline: start + .seconds(60)) { _, _ in result.time == nil }
    try simulation.run(for: .seconds(5))
    return result
  }

  func latency(upTo trip: Duration) -> Latency {
    .uniform(trip * (100 - cluster.jitterPercent) / 100...trip)
  }

  private func formCluster() throws(Violation) {
    simulation.eventLogLimit = 0
    let nearTrip = cluster.regionCount > 1 ? cluster.nearTrip : cluster.trip
    simulation.conditions.latency = latency(upTo: nearTrip)
    simulation.regions = Regions(count: cluster.regionCount, latency: latency(upTo: cluster.trip))
    for _ in 0..<cluster.size { addNode() }
    for node in 1..<cluster.size { simulation.join(node, to: 0) }
    try simulation.run(for: .seconds(2))
    try simulation.requireConvergence(within: .seconds(60))
    simulation.conditions.loss = Ratio(UInt64(cluster.lossPerMille), outOf: 1_000)
    try simulation.run(for: .seconds(10))
  }

  @discardableResult
  func addNode() -> Int {
    let node = simulation.nodeIndices.count
    let isGrouped = cluster.badDay?.sharesZone == true && node >= cluster.healthyCount
    var configuration = GossipConfiguration()
    configuration.zone = Regions.zone(of: isGrouped ? 0 : node, among: cluster.zoneCount)
    return simulation.add(name: "\(node)", configuration: configuration)
  }

  /// Lets the faults last for a while under the usual number of writes, which aren't measured.
  private func warmUp() throws(Violation) {
    let count = Self.warmUpSeconds * (cluster.rate + Self.rareCount / seconds)
    for index in 0..<count {
      _ = try? simulation.set(index % cluster.writerCount, "warm-up", "\(index)")
      try simulation.run(for: .seconds(Self.warmUpSeconds) / count)
    }
  }

  private func scheduleWork() {
    let (writers, healthyCount) = (cluster.writerCount, cluster.healthyCount)
    schedule(count: Self.rareCount) { [self] in
      write("r\(rare.count)", by: writers + random.index(healthyCount - writers), &rare)
    }
    schedule(count: cluster.rate * seconds / cluster.burstLength) { [self] in
      for _ in 0..<cluster.burstLength {
        let key = steady.count % (writers * Self.keyCount)
        write("\(key)", by: key % writers, &steady)
      }
    }
    schedule(count: cluster.broadcastRate * seconds) { [self] in
      simulation.mutate(random.index(min(4, healthyCount))) {
        try? $0.broadcast(Array(repeating: 0, count: 100), on: "survey", now: $1)
      }
    }
  }

  /// Runs an action at random times.
  private func schedule(count: Int, _ action: @escaping () -> Void) {
    for _ in 0..<count {
      let time = simulation.now.advanced(by: random.time(below: .seconds(UInt64(seconds))))
      simulation.schedule(at: time) { _ in action() }
    }
  }

  private func write(_ key: String, by writer: Int, _ delays: inout WriteDelays) {
    var value = [UInt8](repeating: 0, count: cluster.valueSize)
    value.overwrite(at: 0, delays.count, size: 3)
    // A refused write never arrives.
    let version = (try? simulation.update(writer, [.set(key: key, value: value)])) ?? .max
    delays.recordWrite(of: key, by: writer, version: version, at: simulation.now)
  }

  private func traffic() -> (packets: Int, bytes: Int, crossing: Int, changes: Int) {
    simulation.nodeIndices.reduce(into: (0, 0, 0, 0)) { sum, node in
      let sent = simulation.traffic(of: node)
      let messages = simulation.read(node) { engine, _ in engine.messageMetrics.packetsOut }
      sum.crossing += sent.crossingBytes
      sum.changes += sent.crossingChangeBytes
      sum.packets += sent.packetsOut - messages
      sum.bytes += sent.packetsOut * Traffic.headerSize + sent.packetBytesOut + sent.streamBytesOut
    }
  }
}
