package import GrapevineSimulation
import GrapevineCore

/// A seeded simulation of broadcasts under load, with slow members or a low-bandwidth link.
package final class MessageLoadTrial {
  /// The results of a trial.
  package struct Report: Sendable, Hashable {
    package var broadcasts = 0
    /// The longest time that a healthy member waited for a broadcast.
    package var longestDelay = Duration.zero
  }

  private enum DelayCheck: Guarantee {
    static var name: String { "delay" }
    static var guarantee: String { "a slow member delays no other, and catches up" }
  }

  private enum TrafficCheck: Guarantee {
    static var name: String { "traffic" }
    static var guarantee: String { "a flood fills a thin link, mostly with its payload" }
  }

  private let simulation: Simulation
  private let size: Int
  private var random: Xoshiro256
  private var report = Report()
  private var sentAt: [Instant] = []
  /// For each node, the number of broadcasts received and the longest delivery delay.
  private var progress: [(count: Int, longestDelay: TimeAmount)]

  private static let stepTime = Duration.milliseconds(10)
  private static let stepCount = 200
  private static let delayLimit = Duration.milliseconds(400)

  package init(seed: UInt64) {
    random = Xoshiro256(seed: seed ^ 0x4C6F_6164)
    size = 3 + random.index(random.chance(1, outOf: 4) ? 22 : 6)
    progress = Array(repeating: (0, .zero), count: size)
    var configuration = GossipConfiguration()
    configuration.pushFanout = 2 + random.index(7)
    simulation = Simulation(seed: seed, conditions: NetworkConditions(), checking: .limits)
    simulation.checksFalsePositives = false
    simulation.conditions.latency = .fixed(.microseconds(100 + random.below(2_000)))
    for node in 0..<size {
      configuration.zone = ZonePlan(seed: seed)[node]
      simulation.add(name: "node-\(node)", configuration: configuration)
      if node > 0 { simulation.join(node, to: 0) }
    }
  }

  /// Runs the trial.
  ///
  /// - Throws: The first violation.
  package func run() throws(Violation) -> Report {
    simulation.eventHandler = { [unowned self] in
      guard case .message(.broadcast) = $0.event else { return }
      let (count, longest) = progress[$0.node]
      progress[$0.node] = (count + 1, max(longest, simulation.now.since(sentAt[count])))
    }
    try simulation.run(for: .seconds(2))
    random.chance(1, outOf: 3) ? try floodSlowLink() : try runWithSlowMembers()
    return report
  }

  /// Broadcasts while up to a third of the members pause periodically or have too little bandwidth.
  private func runWithSlowMembers() throws(Violation) {
    let healthyCount = size - 1 - random.index(max(1, (size - 1) / 3))
    let payloadSize = 3_000 + random.index(12_000)
    var pausing: [(node: Int, period: Int)] = []
    simulation.conditions.lineQueueLimit = 16_000 << random.below(4)
    for node in healthyCount..<size {
      guard random.chance(1, outOf: 2) else {
        pausing.append((node, 10 + random.index(30)))
        continue
      }
      simulation.setBandwidth(node, bytesPerSecond: 100_000 + random.below(200_000))
    }
    for step in 0..<Self.stepCount {
      for (node, period) in pausing {
        if step % period == 2 { simulation.pause(node) }
        if step % period == 0, step > 0 { simulation.resume(node) }
      }
      try broadcast(size: payloadSize)
      try simulation.run(for: Self.stepTime)
    }
    for (node, _) in pausing where simulation.state(of: node) == .paused { simulation.resume(node) }
    try awaitDelivery(within: .seconds(60), DelayCheck.self)
    for node in 1..<healthyCount {
      let delay = Duration(progress[node].longestDelay)
      report.longestDelay = max(report.longestDelay, delay)
      guard delay > Self.delayLimit else { continue }
      throw simulation.makeViolation(DelayCheck.self, node, "waited \(delay) for a broadcast")
    }
  }

  /// Sends five seconds' worth of broadcasts over a slow uplink with a queue of 50 to 200 ms.
  private func floodSlowLink() throws(Violation) {
    let rate = 250_000 + random.index(1_000_000)
    simulation.setBandwidth(0, bytesPerSecond: UInt64(rate))
    simulation.conditions.lineQueueLimit = UInt64(4_000 + rate * (1 + random.index(4)) / 20)
    let sender = simulation.configuration(of: 0)
    let zones = (1..<size).map { sender.zone == nil ? nil : simulation.configuration(of: $0).zone }
    let copyCount = Set(zones).reduce(0) { sum, zone in
      sum
        + min(
          zones.count { $0 == zone },
          zone == nil || zone == sender.zone ? sender.pushFanout : 1
        )
    }
    let before = simulation.traffic(of: 0)
    for _ in 0..<5 * rate / copyCount / 1_000 { try broadcast(size: 1_000) }
    try awaitDelivery(within: .seconds(10), TrafficCheck.self)
    let after = simulation.traffic(of: 0)
    let sent =
      after.packetBytesOut + after.streamBytesOut - before.packetBytesOut - before.streamBytesOut
    guard sent > 5 * rate * 3 / 2 else { return }
    throw simulation.makeViolation(
      TrafficCheck.self,
      0,
      "sent \(sent) bytes for a payload of \(5 * rate)"
    )
  }

  private func broadcast(size: Int) throws(Violation) {
    sentAt.append(simulation.now)
    report.broadcasts += 1
    let refusal: MessageRefusal? = simulation.mutate(0) { engine, now in
      do throws(MessageRefusal) {
        try engine.broadcast(Array(repeating: 0, count: size), on: "load", now: now)
        return nil
      } catch {
        return error
      }
    }
    if let refusal { throw simulation.makeViolation(DelayCheck.self, 0, "was refused: \(refusal)") }
  }

  private func awaitDelivery(within limit: Duration, _ check: any Guarantee.Type) throws(Violation)
  {
    let end = simulation.now + limit
    while let node = progress.firstIndex(where: { $0.count < sentAt.count }) {
      guard simulation.now < end else {
        let detail = "has \(progress[node].count) of \(sentAt.count) broadcasts after \(limit)"
        throw simulation.makeViolation(check, node, detail)
      }
      try simulation.run(for: .milliseconds(100))
    }
  }
}
