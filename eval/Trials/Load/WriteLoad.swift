package import GrapevineSimulation
package import GrapevineCore

/// A cluster in which members overwrite their keys at a steady rate, on links that may be thin.
package struct WriteLoad: Sendable {
  package var size: Int = 8
  /// The number of members that write, counted from the first; nil for all.
  package var writerCount: Int?
  /// The writes of each writer in a second.
  package var rate: Int = 10
  package var valueSize: Int = 8
  /// The number of keys that each writer overwrites in turn.
  package var keyCount: Int = 1
  package var seconds: Int = 4
  /// Whether all writers write at the same moments, instead of evenly spread.
  package var isInStep: Bool = false
  /// The members whose links carry only `bandwidth`.
  package var thinMembers: Range<Int> = 0..<0
  /// The bytes that a thin link carries in a second and direction.
  package var bandwidth: Int = 125_000
  /// The bytes that the last member broadcasts in a second, in messages of 1,000 bytes.
  package var broadcastBytes: Int = 0
  package var conditions: NetworkConditions = NetworkConditions()
  /// The number of zones that the members name in turn; 0 for none.
  package var zoneCount: Int = 0
  package var configuration: GossipConfiguration = GossipConfiguration()

  /// What a run cost, for each node and second, and how stale its replicas were.
  package struct Report: Sendable, Hashable {
    package var packets: Int = 0
    /// The bytes of packets, with their IP and UDP headers, and of streams.
    package var bytes: Int = 0
    package var busiestNodeBytes: Int = 0
    /// The bytes of keys and values that were new to a member on a thin link.
    package var thinUpdateBytes: Int = 0
    /// The time until a node held a write or a later value, for writes between ordinary links.
    package var staleness: Staleness = Staleness()
    /// The same, for writes to or from a thin link.
    package var thinStaleness: Staleness = Staleness()
    /// The time from the last write until all nodes agreed; nil if they never did.
    package var settlingTime: Duration?
    package var downCount: Int = 0
    package var detachmentCount: Int = 0
    package var streamCount: Int = 0
  }

  /// The distribution of staleness, in whole milliseconds.
  package struct Staleness: Sendable, Hashable {
    private var counts: [Int] = []

    /// Returns the milliseconds that `percent` of the samples don't exceed; 0 without samples.
    package func percentile(_ percent: Int) -> Int {
      var remaining = (counts.reduce(0, +) * percent + 99) / 100
      return counts.firstIndex {
        remaining -= $0
        return remaining <= 0
      } ?? 0
    }

    fileprivate mutating func add(_ time: TimeAmount) {
      let index = Int(time.wholeMilliseconds)
      if index >= counts.count { counts += repeatElement(0, count: index + 1 - counts.count) }
      counts[index] += 1
    }
  }

  package init() {}

  /// The bytes of keys and values that all writers together write in a second.
  package var writtenBytes: Int { (writerCount ?? size) * rate * (valueSize + 4) }

  /// Runs the load on a new cluster, and calls `eachSecond` after every second of it.
  package func run(
    seed: UInt64,
    eachSecond: (Simulation) -> Void = { _ in }
  ) throws(Violation) -> Report {
    let simulation = try makeCluster(seed: seed)
    let recorder = Recorder(self)
    simulation.eventHandler = { recorder.observe($0) }
    let before = simulation.nodeIndices.map(simulation.traffic(of:))
    let (start, writerCount) = (simulation.now, writerCount ?? size)
    for sent in stride(from: 0, to: broadcastBytes * seconds, by: 1_000) {
      simulation.schedule(at: start + .seconds(sent) / broadcastBytes) { [size] simulation in
        let payload = [UInt8](repeating: 0, count: 1_000)
        simulation.mutate(size - 1) { try? $0.broadcast(payload, on: "load", now: $1) }
      }
    }
    for index in 0..<writerCount * rate * seconds {
      let (writer, number) = (index % writerCount, index / writerCount)
      var value = [UInt8](repeating: 0, count: valueSize)
      value.overwrite(at: 0, number, size: min(3, valueSize))
      recorder.writeTimes[writer].append(simulation.now)
      _ = try? simulation.update(writer, [.set(key: "k\(100 + number % keyCount)", value: value)])
      let next = isInStep ? (index + 1) / writerCount * writerCount : index + 1
      try simulation.run(until: start + .seconds(next) / (writerCount * rate))
      if (index + 1).isMultiple(of: writerCount * rate) { eachSecond(simulation) }
    }
    var cost = recorder.report
    addTraffic(of: simulation, since: before, to: &cost)
    let end = simulation.now
    let settledAt = try simulation.runUntilConverged(deadline: end + .seconds(120))
    (cost.staleness, cost.thinStaleness) = (
      recorder.report.staleness, recorder.report.thinStaleness
    )
    cost.downCount = recorder.report.downCount
    cost.settlingTime = settledAt.map { Duration($0.since(end)) }
    return cost
  }

  private func makeCluster(seed: UInt64) throws(Violation) -> Simulation {
    var calm = conditions
    calm.loss = .never
    let simulation = Simulation(seed: seed, conditions: calm, checking: .limits)
    simulation.eventLogLimit = 0
    for node in 0..<size {
      var configuration = configuration
      configuration.zone = Regions.zone(of: node, among: zoneCount)
      simulation.add(name: "\(node)", configuration: configuration)
      if node > 0 { simulation.join(node, to: 0) }
    }
    try simulation.run(for: .seconds(1))
    try simulation.requireConvergence(within: .seconds(60))
    simulation.conditions = conditions
    try simulation.run(for: .seconds(5))
    for node in thinMembers { simulation.setBandwidth(node, bytesPerSecond: UInt64(bandwidth)) }
    return simulation
  }

  private func addTraffic(of simulation: Simulation, since old: [Traffic], to report: inout Report)
  {
    for (node, before) in old.enumerated() {
      let after = simulation.traffic(of: node)
      let packets = after.packetsOut - before.packetsOut
      let bytes =
        packets * Traffic.headerSize + after.packetBytesOut - before.packetBytesOut
        + after.streamBytesOut - before.streamBytesOut
      (report.packets, report.bytes) = (report.packets + packets, report.bytes + bytes)
      report.busiestNodeBytes = max(report.busiestNodeBytes, bytes / seconds)
      report.streamCount += after.streamsOut - before.streamsOut
    }
    report.packets /= size * seconds
    report.bytes /= size * seconds
    report.thinUpdateBytes /= max(1, thinMembers.count) * seconds
    report.detachmentCount = simulation.sum(\.detachments)
  }

  /// Measures staleness from the nodes' events.
  private final class Recorder {
    var report: Report = Report()
    /// The time of each write, by writer, in the order of their versions; a zone takes the first.
    var writeTimes: [[Instant]]
    private let load: WriteLoad
    /// The number of writes of a key that a node has covered, by node, writer and key.
    private var covered: [Int32]

    init(_ load: WriteLoad) {
      self.load = load
      writeTimes = Array(repeating: [], count: load.writerCount ?? load.size)
      covered = Array(repeating: 0, count: load.size * writeTimes.count * load.keyCount)
    }

    func observe(_ observed: ObservedEvent) {
      if case .member(.down) = observed.event { report.downCount += 1 }
      guard case .member(.keySet(let id, let entry)) = observed.event, let writer = Int(id.name),
        case let index = Int(entry.version) - (load.zoneCount > 0 ? 2 : 1),
        writeTimes.indices.contains(writer), index < writeTimes[writer].count
      else { return }
      let (round, key) = index.quotientAndRemainder(dividingBy: load.keyCount)
      let place = (observed.node * writeTimes.count + writer) * load.keyCount + key
      // A member that expires and returns brings its keys again.
      guard round >= covered[place] else { return }
      let isThin = load.thinMembers.contains(observed.node)
      if isThin { report.thinUpdateBytes += entry.key.utf8.count + entry.value.count }
      for round in Int(covered[place])...round {
        let time = observed.time.since(writeTimes[writer][round * load.keyCount + key])
        isThin || load.thinMembers.contains(writer)
          ? report.thinStaleness.add(time) : report.staleness.add(time)
      }
      covered[place] = Int32(round + 1)
    }
  }
}
